using CasPaxos.Acceptors;
using CasPaxos.AdoNet;
using CasPaxos.Postgres;
using CasPaxos.Records;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Direct;

/// <summary>A database as a client sees it. It can only be probed, and each probe reads one register.</summary>
internal sealed class ReadOnlyReplica : ISlotStore, IDisposable
{
    private readonly RegisterKey _key;
    private readonly Func<RegisterKey, CancellationToken, Task<(SlotFacts, AcceptorRow?)>> _readAsync;
    private readonly IDisposable _reader;

    public ReadOnlyReplica(ISlotStore store, RegisterKey key)
    {
        Address = store.Address;
        _key = key;
        if (store is PostgresSlotStore postgres)
        {
            var reader = postgres.OpenForClient();
            _readAsync = reader.ReadAsync;
            _reader = reader;
        }
        else
        {
            var reader = ((AdoNetSlotStore)store).OpenForClient();
            _readAsync = reader.ReadAsync;
            _reader = reader;
        }
    }

    public string Address { get; }

    public Guid? Incarnation => null;

    /// <summary>The row that the last successful probe has found; null for none.</summary>
    public ReplicaRow? Last { get; private set; }

    public async Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken)
    {
        var (facts, row) = await _readAsync(_key, cancellationToken);
        if (row is not null && !new ValueChecksum(_key).IsIntact(row.Value.Span, row.Accepted))
        {
            return facts with { Problem = $"{facts.Place} has a damaged copy of '{_key}'." };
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
        var (facts, _) = await _readAsync(_key, stop);
        return new(facts.In(slot).FindProblem(configuration.ClusterId, configuration.Incarnations[slot]));
    }

    public Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken) => throw ReadsOnly();

    public Task CompleteAsync(Configuration configuration, CancellationToken cancellationToken) => throw ReadsOnly();

    public OpenedSlot Open(Configuration configuration, int slot, SlotServers servers) => throw ReadsOnly();

    public void Dispose() => _reader.Dispose();

    private static NotSupportedException ReadsOnly() => new("A client only reads its databases.");
}

/// <summary>A register's row in the store with an incarnation.</summary>
internal sealed record ReplicaRow(Guid Incarnation, AcceptorRow Row);
