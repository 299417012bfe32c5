using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;

namespace CasPaxos.Testing;

/// <summary>Counts the exceptions of this process as debuggers and dashboards do: also those that are caught.</summary>
public sealed class ThrownExceptions : IDisposable
{
    private readonly ConcurrentDictionary<string, long> _kinds = [];

    /// <summary>Begins to count.</summary>
    public ThrownExceptions() => AppDomain.CurrentDomain.FirstChanceException += Count;

    /// <summary>Returns how often each type was thrown with each message, since the last call.</summary>
    public Dictionary<string, long> Take() =>
        _kinds.Keys.ToDictionary(static kind => kind, kind => _kinds.TryRemove(kind, out var count) ? count : 0);

    /// <summary>Ends the counting.</summary>
    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= Count;

    private void Count(object? sender, FirstChanceExceptionEventArgs thrown) => _kinds.AddOrUpdate(
        $"{thrown.Exception.GetType().Name}: {thrown.Exception.Message}", 1, static (_, count) => count + 1);
}
