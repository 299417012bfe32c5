using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace CasPaxos;

/// <summary>
/// Names one acquisition of one lock. Later acquisitions have greater numbers, so a register can refuse the changes
/// of former holders (rule 26). A token is not a secret and grants no rights.
/// </summary>
public sealed record FencingToken
{
    /// <summary>Makes a token.</summary>
    /// <param name="lockName">The name of the lock: 1 to 1,024 bytes of UTF-8.</param>
    /// <param name="number">1 or more.</param>
    /// <exception cref="ArgumentException">The name or the number is outside these limits.</exception>
    public FencingToken(string lockName, long number)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(number, 1);
        (LockName, Number) = (new RegisterKey(lockName).Text, number);
    }

    /// <summary>The name of the lock. Numbers of different locks cannot be compared.</summary>
    public string LockName { get; }

    /// <summary>The version of the lock's register at the acquisition. It never restarts (rule 19).</summary>
    public long Number { get; }

    /// <summary>Reads what <see cref="ToString"/> writes.</summary>
    /// <exception cref="ArgumentException">The text is not a token.</exception>
    public static FencingToken Parse(string text) => TryParse(text, out var token) ? token
        : throw new ArgumentException($"'{text}' is not a fencing token. It must look like 17@nightly-job.");

    /// <summary>Reads what <see cref="ToString"/> writes.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, [NotNullWhen(true)] out FencingToken? token)
    {
        token = text?.Split('@') is [var digits, var name]
            && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number > 0
            && RegisterKey.TryFromUtf8(System.Text.Encoding.UTF8.GetBytes(Uri.UnescapeDataString(name)), out var key)
                ? new FencingToken(key.Text, number)
                : null;
        return token is not null;
    }

    /// <summary>True if a register with this fence takes a change with <paramref name="token"/>.</summary>
    public bool Admits(FencingToken? token) =>
        token is not null && token.LockName == LockName && token.Number >= Number;

    /// <summary>The number and the name, such as <c>17@jobs/nightly</c>. The name is escaped as in a URL.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{Number}@{string.Join('/', LockName.Split('/').Select(Uri.EscapeDataString))}");
}
