using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace CasPaxos.Orleans.Direct.Transactions;

/// <summary>What the guards of one silo share: which storages are ours, and which activations are ending.</summary>
internal sealed class GuardedGrains : IActivationWorkingSetObserver
{
    /// <summary>The time in which a deactivating grain can still finish the writes that its calls wait for.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, bool> _storages = new(StringComparer.Ordinal);

    /// <summary>Weak, because a first read can end after its activation has.</summary>
    private readonly ConditionalWeakTable<object, TaskCompletionSource> _grains = [];

    /// <summary>
    /// A read that a wrapper answers from its cache counts like the last one that has reached a storage.
    /// </summary>
    public bool IsGuarded(string? storageName, StorageProbe probe) => probe.WantsGuard is { } wanted
        ? _storages[storageName ?? ""] = wanted
        : _storages.GetValueOrDefault(storageName ?? "");

    /// <summary>Completes shortly after the activation has begun to deactivate.</summary>
    public Task WhenOverdue(object grain) =>
        _grains.GetValue(grain, static _ => new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    public void OnDeactivating(IActivationWorkingSetMember member)
    {
        if (_grains.TryGetValue(member, out var overdue))
        {
            _ = Task.Delay(Grace).ContinueWith(_ => overdue.TrySetResult(), TaskScheduler.Default);
        }
    }
}
