namespace CasPaxos.Registers.Databases;

/// <summary>
/// A connection string whose source may change while the process runs. A new text is used only after its server has
/// taken it, so a renewal never locks out a process that works. Safe for concurrent use.
/// </summary>
/// <param name="first">The text at the start.</param>
/// <param name="read">Returns what the source has now; null if it cannot be read.</param>
internal sealed class RenewableLogin(string first, Func<string?> read)
{
    private readonly string _first = first;
    private volatile string _current = first;

    public string Current => _current;

    /// <summary>Returns a login with the same source for another server, which may change its password later.</summary>
    public RenewableLogin Copy() => new(_first, read) { _current = _current };

    /// <summary>Reads the source, and uses its text from now on if that is new and works.</summary>
    /// <param name="connectAsync">Opens and closes one connection with a text.</param>
    /// <returns>Why a new text does not work; null if there is none, or if it works.</returns>
    public async Task<Exception?> RenewAsync(Func<string, Task> connectAsync)
    {
        try
        {
            if (read() is { } text && text != _current)
            {
                await connectAsync(text);
                _current = text;
            }

            return null;
        }
#pragma warning disable CA1031 // The text may be anything, and so may the failure of a driver.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return failure;
        }
    }

    /// <summary>Providers with the same settings share their connections.</summary>
    public override bool Equals(object? obj) => obj is RenewableLogin other && other._first == _first;

    public override int GetHashCode() => _first.GetHashCode(StringComparison.Ordinal);
}
