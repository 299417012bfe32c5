using System.Collections.Concurrent;

namespace CasPaxos.Testing;

/// <summary>Counts the exceptions of this process as debuggers and dashboards do: also those that are caught.</summary>
public static class ThrownExceptions
{
    private static readonly ConcurrentDictionary<string, long> Kinds = [];

    /// <summary>Begins to count. Call it once.</summary>
    public static void Watch() => AppDomain.CurrentDomain.FirstChanceException += static (_, thrown) =>
        Kinds.AddOrUpdate(
            $"{thrown.Exception.GetType().Name}: {thrown.Exception.Message}", 1, static (_, count) => count + 1);

    /// <summary>Returns how often each type was thrown with each message, since the last call.</summary>
    public static Dictionary<string, long> Take() =>
        Kinds.Keys.ToDictionary(static kind => kind, static kind => Kinds.TryRemove(kind, out var count) ? count : 0);
}
