using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace CasPaxos.Orleans.Storage;

/// <summary>The state objects whose record has one serializer's form, and the members that writes must keep.</summary>
internal sealed class StateOwners<TKept>
    where TKept : class
{
    private readonly ConditionalWeakTable<object, TKept?> _owners = [];

    /// <summary>The types of the owners that have had such members.</summary>
    private readonly ConcurrentDictionary<Type, bool> _keepers = [];

    public void Remember(object owner, TKept? kept)
    {
        _owners.AddOrUpdate(owner, kept);
        if (kept is not null)
        {
            _keepers.TryAdd(owner.GetType(), true);
        }
    }

    public void Forget(object owner) => _owners.Remove(owner);

    public bool Contains(object owner) => _owners.TryGetValue(owner, out _);

    public TKept? KeptBy(object owner) => _owners.TryGetValue(owner, out var kept) ? kept : null;

    /// <summary>
    /// True if an owner has not read its record, although others of its type had members to keep. Some callers of a
    /// storage read with one object and write with another.
    /// </summary>
    public bool MayMissMembers(object owner) => _keepers.ContainsKey(owner.GetType()) && !Contains(owner);
}
