using System.Collections.Immutable;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Rejoining;

namespace CasPaxos.Registers.Slots;

/// <summary>A cluster that was opened.</summary>
/// <param name="Members">Opens the stores of the members, also of those that join the cluster later.</param>
/// <param name="Configuration">The newest configuration when the cluster was opened.</param>
/// <param name="Warnings">What an operator should know: slots that did not serve, slots on one server.</param>
internal sealed record OpenedCluster(
    OpenedMembers Members, Configuration Configuration, ImmutableArray<string> Warnings) : IDisposable
{
    /// <summary>True if a store in the options belongs to another cluster.</summary>
    public bool HasMetOtherCluster { get; init; }

    /// <summary>How many stores the options name, whether they are members or not.</summary>
    public int IntendedSlots { get; init; }

    /// <summary>The slots of <see cref="Configuration"/>, in their order.</summary>
    public ImmutableArray<OpenedSlot> Slots => [.. Open(Configuration).OfType<OpenedSlot>()];

    /// <inheritdoc cref="OpenedMembers.Open(Configuration)"/>
    public ImmutableArray<OpenedSlot?> Open(Configuration newest) => Members.Open(newest);

    /// <inheritdoc cref="OpenedMembers.Dispose"/>
    public void Dispose() => Members.Dispose();

    internal static void Close(IEnumerable<object> parts)
    {
        foreach (var part in parts.OfType<IDisposable>())
        {
            part.Dispose();
        }
    }
}

/// <summary>The opened stores of the members of a cluster. Safe for concurrent use.</summary>
internal sealed class OpenedMembers(FoundStores stores, SlotServers servers, TimeProvider? time = null) : IDisposable
{
    /// <summary>How long a store stays open after it has left: for requests in flight, and to tell it so.</summary>
    public static readonly TimeSpan CloseAfter = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<Member, OpenedSlot> _opened = [];
    private readonly Dictionary<OpenedSlot, ITimer> _left = [];

    // A rejoin changes only the incarnation. This process may reach the database by another address than the recorded.
    private readonly Dictionary<(int Slot, string? Address, long Since), IRejoinableStore> _databases = [];
    private Guid? _hosted;
    private long _epoch;
    private bool _isDisposed;

    /// <summary>What the members know about each other's servers.</summary>
    public SlotServers Servers => servers;

    /// <summary>
    /// Tells which acceptor the first store holds, so that it is found whatever its address is. This store stays open
    /// after it has left the cluster, because it tells its callers who the members are.
    /// </summary>
    public void Know(SlotFacts first)
    {
        lock (_gate)
        {
            stores.Know(first);
            _hosted = first.Identity?.Incarnation;
        }
    }

    /// <summary>
    /// Returns the slots of a configuration of the cluster, whether or not they answer now. The slot of a number that
    /// nobody has is null.
    /// </summary>
    public ImmutableArray<OpenedSlot?> Open(Configuration newest)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (newest.Epoch >= _epoch)
            {
                _epoch = newest.Epoch;
                servers.Use(newest);
            }

            ImmutableArray<OpenedSlot?> slots = [.. newest.Members.Select((member, slot) => newest.All.Contains(slot)
                ? Open(newest, slot, member with { Since = 0 })
                : null)];
            if (newest.Epoch == _epoch)
            {
                CloseOthersLater(slots);
            }

            return slots;
        }
    }

    /// <summary>
    /// Returns the store at an address, which is to join; null if it cannot be reached from this process.
    /// </summary>
    public NewMember? FindNew(string address) =>
        stores.FindNew(address) is { } found ? new NewMember(found, servers) : null;

    /// <summary>Closes what nobody else of this process shares. Twice is once.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            _isDisposed = true;
        }

        OpenedCluster.Close(_left.Values);
        OpenedCluster.Close(_opened.Values.Concat(_left.Keys).Select(slot => slot.Acceptor));
        stores.Dispose();
    }

    private void CloseOthersLater(ImmutableArray<OpenedSlot?> members)
    {
        foreach (var (member, slot) in _opened)
        {
            if (!members.Contains(slot) && member.Incarnation != _hosted)
            {
                _opened.Remove(member);
                _left.Add(slot, (time ?? Surroundings.Clock).CreateDetachedTimer(
                    _ => Close(slot), state: null, CloseAfter, Timeout.InfiniteTimeSpan));
            }
        }
    }

    private void Close(OpenedSlot left)
    {
        lock (_gate)
        {
            if (_isDisposed || !_left.Remove(left, out var timer))
            {
                return;
            }

            timer.Dispose();

            // A new member may have taken over the address.
            if (!_opened.Values.Concat(_left.Keys).Any(slot => slot.Address == left.Address))
            {
                stores.Close(left.Address);
            }
        }

        OpenedCluster.Close([left.Acceptor]);
    }

    private OpenedSlot Open(Configuration newest, int slot, Member member)
    {
        if (!_opened.TryGetValue(member, out var opened))
        {
            if (newest.Epoch < _epoch)
            {
                return Missing(slot, member); // It has left since, and must not be opened again.
            }

            // An earlier configuration may have had another address for the same store.
            var place = (slot, member.Address, newest.Members[slot].Since);
            var found = _opened.Keys.Any(known => known.Incarnation == member.Incarnation)
                ? stores.FindMoved(member, slot)
                : _databases.GetValueOrDefault(place) ?? stores.Find(newest, member, slot);
            if (found is IRejoinableStore database)
            {
                _databases[place] = database;
            }

            opened = found is { } store
                ? store.Open(newest, slot, servers) with { Address = store.Address, Store = store }
                : Missing(slot, member);
            _opened.Add(member, opened);
        }

        return opened;
    }

    private static OpenedSlot Missing(int slot, Member member)
    {
        var acceptor = new MissingAcceptor(
            $"Replica {slot} ({member.Address ?? "without an address"}) cannot be reached from this process. Add it " +
            "to the options.");
        return new OpenedSlot(
            acceptor, member.Incarnation, CanList: true, _ => Task.FromResult(new SlotStatus(acceptor.Reason)));
    }
}

/// <summary>The acceptor of a member that this process cannot reach.</summary>
/// <param name="reason">Human-readable: what to do.</param>
internal sealed class MissingAcceptor(string reason) : IAcceptor
{
    public string Reason => reason;

    public Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) => throw Unavailable();

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) => throw Unavailable();

    public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
        throw Unavailable();

    private AcceptorUnavailableException Unavailable() => new(reason, mayHaveTakenEffect: false);
}
