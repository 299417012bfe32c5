using System.Security.Cryptography;
using System.Text;
using CasPaxos.Locks;
using CasPaxos.Registers;

namespace CasPaxos.Coordination;

/// <summary>The registers that hold sessions, locks and countdowns. Access rules name these prefixes.</summary>
internal static class CoordinationKeys
{
    /// <summary>Sessions, by their ids.</summary>
    public const string Sessions = SessionKeys.Prefix;

    /// <summary>Locks, semaphores and elections, by their names.</summary>
    public const string Locks = LockQueue.KeyPrefix;

    /// <summary>Countdowns, by their names.</summary>
    public const string Countdowns = "coordination/countdowns/";

    /// <summary>The longest name, in bytes of UTF-8.</summary>
    public const int NameBytesMax = 512;

    /// <summary>Begins the names of the locks and sessions that silos use for Orleans itself.</summary>
    internal const string Reserved = "orleans/";

    private const char HashMark = '#';

    /// <summary>Returns the register of a lock.</summary>
    /// <exception cref="ArgumentException">The name is empty, too long, or not valid Unicode.</exception>
    public static RegisterKey OfLock(string name) => Of(Locks, name);

    internal static RegisterKey Of(string prefix, string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return Encoding.UTF8.GetByteCount(name) is not (> 0 and <= NameBytesMax) and var bytes
            ? throw new ArgumentException(
                $"A name has 1 to {NameBytesMax} bytes of UTF-8; this one has {bytes}.", nameof(name))
            : new RegisterKey(prefix + name);
    }

    /// <summary>Makes a valid name of any text. Different texts get different names.</summary>
    internal static string Fit(string prefix, string text)
    {
        var bytes = Encoding.UTF8.GetBytes(prefix + text);
        var isPlain = text is [not HashMark, ..]
            && !text.StartsWith(Reserved, StringComparison.Ordinal)
            && bytes.Length <= NameBytesMax
            && Encoding.UTF8.GetString(bytes) == prefix + text;

        // An encoder would replace halves of surrogate pairs, and so give two texts one hash.
        return isPlain ? prefix + text : prefix + HashMark + Convert.ToHexStringLower(
            SHA256.HashData([.. text.SelectMany(static letter => new[] { (byte)(letter >> 8), (byte)letter })]));
    }
}
