using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace CasPaxos.Orleans.Guarding;

/// <summary>What a silo needs of a <see cref="GuardedDrain"/>.</summary>
internal interface IDrain
{
    IGrainContext Grain { get; }

    /// <summary>Orleans calls this under the activation's lock, when the deactivation begins.</summary>
    void Begin();

    /// <summary>Completes when the activation is drained. It ends only after <paramref name="stay"/>.</summary>
    Task DeactivateAsync(DeactivationReason reason, Task stay);
}

/// <summary>What the guards of one silo share: which storages are ours, and which activations are guarded.</summary>
internal sealed class GuardedGrains : IActivationWorkingSetObserver
{
    private readonly ConcurrentDictionary<string, bool> _storages = new(StringComparer.Ordinal);

    /// <summary>Weak, because a first read can end after its activation has.</summary>
    private readonly ConditionalWeakTable<object, IDrain> _drains = [];

    /// <summary>Raised under the activation's lock.</summary>
    public event Action<IDrain>? Activated;

    public SiloDeaths Deaths { get; } = new();

    public IEnumerable<IDrain> Drains => _drains.Select(static entry => entry.Value);

    /// <summary>
    /// A read that a wrapper answers from its cache counts like the last one that has reached a storage.
    /// </summary>
    public bool IsGuarded(string? storageName, StorageProbe probe) => probe.WantsGuard is { } wanted
        ? _storages[storageName ?? ""] = wanted
        : _storages.GetValueOrDefault(storageName ?? "");

    public void Add(object grain, IDrain drain) => _drains.AddOrUpdate(grain, drain);

    public void OnAdded(IActivationWorkingSetMember member)
    {
        if (Activated is { } tell && _drains.TryGetValue(member, out var drain))
        {
            tell(drain);
        }
    }

    public void OnDeactivating(IActivationWorkingSetMember member)
    {
        if (_drains.TryGetValue(member, out var drain))
        {
            _drains.Remove(member);
            drain.Begin();
        }
    }
}
