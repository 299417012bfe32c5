using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Direct;

/// <summary>A database as a client sees it. It can only be probed, and each probe reads one register.</summary>
internal sealed class ReadOnlyReplica(string address, IMembershipReader reader, RegisterKey key)
    : ISlotStore, IDisposable
{
    public string Address => address;

    public Guid? Incarnation => null;

    /// <summary>The row that the last successful probe has found; null for none.</summary>
    public ReplicaRow? Last { get; private set; }

    public async Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken)
    {
        var (facts, row) = await reader.ReadAsync(key, cancellationToken);
        if (row is not null && !new ValueChecksum(key).IsIntact(row.Value.Span, row.Accepted))
        {
            return facts with { Problem = $"{facts.Place} has a damaged copy of '{key}'." };
        }

        if (facts.Identity is { } identity)
        {
            Last = row is null ? null : new(identity.Incarnation, row);
        }

        return facts;
    }

    /// <summary>Asks whether the database answers as a certain member. This leaves <see cref="Last"/> alone.</summary>
    public async Task<SlotStatus> StatusAsync(Configuration configuration, int slot, CancellationToken stop)
    {
        var (facts, _) = await reader.ReadAsync(key, stop);
        return new(facts.In(slot).FindProblem(configuration.ClusterId, configuration.Incarnations[slot]));
    }

    public Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken) => throw ReadsOnly();

    public Task CompleteAsync(Configuration configuration, CancellationToken cancellationToken) => throw ReadsOnly();

    public OpenedSlot Open(Configuration configuration, int slot, SlotServers servers) => throw ReadsOnly();

    public void Dispose() => reader.Dispose();

    private static NotSupportedException ReadsOnly() => new("A client only reads its databases.");
}

/// <summary>A register's row in the store with an incarnation.</summary>
internal sealed record ReplicaRow(Guid Incarnation, AcceptorRow Row);
