using CasPaxos.Locks;

namespace CasPaxos.Registers;

/// <summary>
/// The keys of Orleans' providers, and of logs, locks and sessions. They take no time to live and no delete by prefix,
/// even from a caller that may change them one by one.
/// </summary>
internal static class ManagedKeys
{
    public static IReadOnlyList<string> Prefixes { get; } =
    [
        "membership/", "reminders/", "directory/", "grains/", "caspaxos/logs/", LockQueue.KeyPrefix, SessionKeys.Prefix,
    ];

    /// <summary>Returns null if the key is an application's own.</summary>
    public static string? FindRefusal(string key) => SystemKeys.Contains(key) ? SystemKeys.Refusal
        : Prefixes.FirstOrDefault(one => key.StartsWith(one, StringComparison.Ordinal)) is { } prefix ? Explain(prefix)
        : null;

    public static string Explain(string prefix) =>
        $"Registers that begin with '{prefix}' are reserved for Orleans, logs, locks or sessions. Use other keys.";
}
