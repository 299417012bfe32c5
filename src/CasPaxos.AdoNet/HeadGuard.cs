using CasPaxos.Acceptors;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;

namespace CasPaxos.AdoNet;

/// <summary>
/// Checks each head that an acceptor reads: it must be of the expected replica, which serves, and must not have gone
/// back in time (rule 5). A dump can be loaded into a running server, so one check of a connection is not enough. Safe
/// for concurrent use.
/// </summary>
internal sealed class HeadGuard(Guid clusterId, Guid incarnation, OptimisticReplica replica)
{
    private readonly Lock _gate = new();
    private OpeningMark _seen;

    private OpeningMark Seen
    {
        get
        {
            lock (_gate)
            {
                return _seen;
            }
        }
    }

    /// <summary>Returns the identity in a head; null if the tables hold no replica.</summary>
    public static StoredIdentity? IdentityOf(Head? head, SqlServerState server) =>
        head?.State is not { IsDraft: false } state ? null : new()
        {
            Complete = state.IsComplete,
            ClusterId = state.ClusterId,
            Incarnation = state.Store.Incarnation,
            Configuration = state.Store.Configuration,
            Displaced = state.Lineage == server.Lineage ? null : $"server ({state.Lineage}, now {server.Lineage})",
            IsPromoted = state.Lineage != server.Lineage,
            HowToRefill = state.Lineage == server.Lineage ? null : DatabaseFailures.HowToRefill,
        };

    /// <summary>Reads the head of the expected replica, which need not serve yet.</summary>
    /// <param name="session">The connection.</param>
    /// <param name="mayBePromoted">True for a witness. The marks that a standby knows of others are true too.</param>
    /// <exception cref="InvalidDataException">The database holds something else.</exception>
    public async Task<Head> IdentifyAsync(ReplicaSession session, bool mayBePromoted = false)
    {
        var head =
            session.Server.Tables == SqlServerState.TablesOfReplica ? await session.Tables.FindHeadAsync() : null;
        RequireIdentity(
            head, mayBePromoted ? session.Server with { Lineage = head?.State.Lineage ?? "" } : session.Server);
        return head!;
    }

    /// <summary>Returns the tables of a connection, with the check after each read.</summary>
    public IReplicaTables Watch(ReplicaSession session) => new WatchedTables(this, session);

    /// <summary>Runs a read, and checks its head.</summary>
    /// <exception cref="InvalidDataException">The replica must not answer over this connection.</exception>
    public async Task<T> CheckAsync<T>(ReplicaSession session, Func<Task<T>> readAsync, Func<T, Head> headOf)
    {
        var before = Seen; // Marks rise while the read is in flight.
        var result = await readAsync();
        var head = headOf(result);
        RequireIdentity(head, session.Server);
        if (head.State.Opening == before.Opening && head.Mark < before.Mark)
        {
            // The other replicas must confirm it again, for all processes.
            await replica.ReplaceAsync(session.Tables, head, head.State with { Start = null });
            throw new InvalidDataException("its tables were restored to an earlier state.");
        }

        if (head.State.PutBack is not null || head.State.Start != session.Server.Start)
        {
            throw new InvalidDataException(head.State.PutBack ?? "its server or its tables have changed.");
        }

        See(new(head.State.Opening.GetValueOrDefault(), head.Mark));
        return result;
    }

    /// <summary>Records a mark that the replica has had.</summary>
    public void See(OpeningMark mark)
    {
        lock (_gate)
        {
            _seen = mark.Opening == _seen.Opening && mark.Mark < _seen.Mark ? _seen : mark;
        }
    }

    private void RequireIdentity(Head? head, SqlServerState server)
    {
        if (StoredIdentity.FindProblem(IdentityOf(head, server), clusterId, incarnation) is { } problem)
        {
            throw new InvalidDataException(problem);
        }
    }

    private sealed class WatchedTables(HeadGuard guard, ReplicaSession session) : IReplicaTables
    {
        public Task<TableRows> ReadAsync(IReadOnlyCollection<RegisterKey> keys) =>
            guard.CheckAsync(session, () => session.Tables.ReadAsync(keys), static read => read.Head);

        /// <summary>A write without a read must not succeed in tables that have gone back either.</summary>
        public Task<bool> WriteAsync(Head head, IReadOnlyList<RowWrite> rows) => session.Tables.WriteAsync(
            guard.Seen is var seen && seen.Opening == head.State.Opening && seen.Mark > head.Mark
                ? head with { Mark = seen.Mark }
                : head,
            rows);

        public Task<bool> ReplaceHeadAsync(Head head, Head next, IReadOnlyList<StoredRow> erased) =>
            session.Tables.ReplaceHeadAsync(head, next, erased);

        public Task FlushAsync() => session.Tables.FlushAsync();
    }
}
