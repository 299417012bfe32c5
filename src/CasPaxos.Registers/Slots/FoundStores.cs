using CasPaxos.Registers.Rejoining;

namespace CasPaxos.Registers.Slots;

/// <summary>Finds the store of a slot that is not in the options, but in the configuration of the cluster.</summary>
/// <param name="given">The stores in the options. The credentials for one of them may open the other one too.</param>
/// <param name="address">See <see cref="ISlotStore.Address"/>.</param>
/// <param name="slot">The slot.</param>
/// <returns>Null if the store cannot be reached from this process.</returns>
internal delegate ISlotStore? FindSlotStore(IReadOnlyList<ISlotStore> given, string address, int slot);

/// <summary>
/// The stores of a cluster, as far as this process knows them: those in its options, and those that were found by the
/// addresses in the configuration.
/// </summary>
/// <param name="given">The stores in the options.</param>
/// <param name="find">Finds the others.</param>
internal sealed class FoundStores(IReadOnlyList<ISlotStore> given, FindSlotStore find) : IDisposable
{
    private readonly List<ISlotStore> _stores = [.. given];
    private readonly List<SlotFacts> _facts = [];
    private readonly HashSet<Member> _sought = [];
    private readonly HashSet<int> _closed = [];

    /// <summary>What is known about the stores that were probed.</summary>
    public IReadOnlyList<SlotFacts> Facts => _facts;

    /// <summary>The addresses in the options.</summary>
    public IReadOnlyList<string> Listed { get; } = [.. given.Select(store => store.Address)];

    /// <summary>The wait for stores that a quorum does not need; null for their own time limits.</summary>
    public TimeSpan? StragglersMax { get; init; }

    /// <summary>True if stores were found that were not probed yet.</summary>
    public bool HasNew => _stores.Count > _facts.Count;

    /// <summary>Adds what the caller knows about the first store. Has no effect if it was probed.</summary>
    public void Know(SlotFacts first)
    {
        if (_facts.Count == 0)
        {
            _facts.Add(first);
        }
    }

    /// <summary>Probes the stores that were not probed yet.</summary>
    public async Task ProbeAsync(CancellationToken cancellationToken) => _facts.AddRange(StragglersMax is { } least
        ? await QuorumProbe.RunAsync([.. _stores.Skip(_facts.Count)], _facts, least, cancellationToken)
        : await ClusterSlots.ProbeAsync(_stores.Skip(_facts.Count), cancellationToken));

    /// <summary>
    /// Returns what is known about the members of a configuration, by slot. Looks for those that are not known yet.
    /// </summary>
    public Dictionary<int, SlotFacts> FindMembers(Configuration configuration)
    {
        var members = new Dictionary<int, SlotFacts>();
        foreach (var slot in configuration.All)
        {
            var member = configuration.Members[slot];
            members[slot] = FindIndex(configuration, member, slot) is { } index && index < _facts.Count
                ? _facts[index].In(slot)
                : FindMisplaced(configuration, member)?.In(slot) ?? NotProbed(slot, member);
        }

        return members;
    }

    /// <summary>Returns the store of a member; null if it cannot be reached from here.</summary>
    /// <remarks>If its successor has its address, the store there refuses every request for it (rule 5).</remarks>
    public ISlotStore? Find(Configuration configuration, Member member, int slot) =>
        FindIndex(configuration, member, slot) is { } index ? Use(index, slot)
        : _stores.FindLastIndex(store => store.Address == member.Address && store.Incarnation is null)
            is >= 0 and var taken ? Use(taken, slot)
        : null;

    /// <summary>
    /// Returns the store of a member that has moved to another address; null if it cannot be reached from here.
    /// </summary>
    public ISlotStore? FindMoved(Member member, int slot) =>
        _stores.FindLastIndex(store => store.Address == member.Address) is >= 0 and var known ? Use(known, slot)
        : member.Address is not null && Add(find(given, member.Address, slot)) is { } index ? _stores[index]
        : null;

    /// <summary>
    /// Returns the store at an address, which is no member yet; null if it cannot be reached from here.
    /// </summary>
    /// <remarks>A store whose incarnation the operator chooses can be found only in the options.</remarks>
    public ISlotStore? FindNew(string address) =>
        given.LastOrDefault(store => store.Incarnation is not null && store.Address == address)
        ?? find(given, address, 0);

    /// <summary>Closes the connections to an address. They are made again if a later member has this address.</summary>
    public void Close(string? address)
    {
        foreach (var (index, store) in _stores.Index())
        {
            if (store.Address == address && store is IDisposable connected && _closed.Add(index))
            {
                connected.Dispose();
            }
        }
    }

    /// <summary>Returns a warning for each store in the options that is no member.</summary>
    public IEnumerable<string> FindUnused(Configuration configuration) => UnusedOf(configuration).Select(index =>
        $"{given[index].Address} is in the options, but is no member of cluster {configuration.ClusterId} in " +
        $"epoch {configuration.Epoch}. {Redundancy.AdviseOnUnused(configuration, given[index].Address)}");

    /// <summary>Counts the stores in the options, without that of this process if it is a spare.</summary>
    public int CountIntended(Configuration configuration) =>
        given.Count - UnusedOf(configuration).Count(index => _facts.ElementAtOrDefault(index)?.MayBeSpare == true);

    /// <inheritdoc/>
    public void Dispose() => OpenedCluster.Close(_stores.Where((_, index) => _closed.Add(index)));

    private IEnumerable<int> UnusedOf(Configuration configuration)
    {
        HashSet<int?> used = [];
        foreach (var slot in configuration.All)
        {
            used.Add(FindIndex(configuration, configuration.Members[slot], slot));
        }

        return Enumerable.Range(0, given.Count).Where(index => !used.Contains(index));
    }

    private ISlotStore? Use(int index, int slot)
    {
        if (_closed.Contains(index) && find(given, _stores[index].Address, slot) is { } again)
        {
            _stores[index] = again;
            _closed.Remove(index);
        }

        return _closed.Contains(index) ? null : _stores[index];
    }

    private int? FindIndex(Configuration configuration, Member member, int slot)
    {
        var known = _stores.Select((store, index) => (
            store.Address,
            index < _facts.Count ? _facts[index] : new SlotFacts(index, store.Address)));
        if (ClusterDecisions.FindStore(configuration, member, known) is { } index)
        {
            return index >= given.Count && IsSilent(index) && IsNamedOtherwise(configuration, slot) ? slot : index;
        }

        // This process may reach a store by another address than the configuration has, and the store may be down.
        // Before the first change of the members, its position in the options is its slot.
        if (configuration is { Epoch: 1, Map: null } && slot < given.Count
            && _facts.ElementAtOrDefault(slot) is null or { Incarnation: null, Identity: null, MayBeSpare: false })
        {
            return slot;
        }

        // Look only once: the store at this address may be that of another member, which has taken it over.
        return member.Address is not null && _sought.Add(member with { Since = 0 })
            ? Add(find(given, member.Address, slot))
            : null;
    }

    private bool IsSilent(int index) => _facts.ElementAtOrDefault(index) is { Problem: not null, Identity: null };

    /// <summary>
    /// True if the silent database at the position of a slot is taken for it, although a rejoin has raised the epoch:
    /// the members are the first ones, and this process names another of them by an address of its own.
    /// </summary>
    private bool IsNamedOtherwise(Configuration configuration, int slot) =>
        configuration.All == SlotSet.First(given.Count) && configuration.Members.All(static one => one.Since == 0)
        && given[slot] is IRejoinableStore && IsSilent(slot)
        && configuration.All.ToList().Exists(other => given[other].Address != configuration.Members[other].Address
            && _facts.ElementAtOrDefault(other)?.Identity?.Incarnation == configuration.Incarnations[other]);

    /// <summary>Returns the facts about another member's store at the address of a member, for the message.</summary>
    private SlotFacts? FindMisplaced(Configuration configuration, Member member) => _facts
        .Where((_, index) => _stores[index].Address == member.Address)
        .FirstOrDefault(facts => facts.Identity is { } held && configuration.FindSlot(held.Incarnation) is { } slot
            && configuration.Members[slot].Address != member.Address);

    private int? Add(ISlotStore? found)
    {
        if (found is null)
        {
            return null;
        }

        _stores.Add(found);
        return _stores.Count - 1;
    }

    private static SlotFacts NotProbed(int slot, Member member)
    {
        var place = $"Replica {slot} ({member.Address})";
        return new SlotFacts(slot, place) { Problem = $"{place} cannot be reached from this process." };
    }
}
