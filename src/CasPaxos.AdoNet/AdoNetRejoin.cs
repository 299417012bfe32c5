using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Rejoining;
using CasPaxos.Rejoining;

namespace CasPaxos.AdoNet;

/// <summary>
/// Changes the tables of a rejoining replica with the ordinary statements. Each is conditional on a head that has the
/// claim. Each call has a connection of its own, so it sees if the tables were created again (rule R2).
/// </summary>
internal sealed class AdoNetRejoin(AdoNetSlotStore store) : IRejoinTables
{
    private readonly OptimisticReplica _replica = new(TimeProvider.System, AdoNetAcceptor.NewGeneration);

    public Task<RejoinCandidate?> ExamineAsync(CancellationToken cancellationToken) => store.ReadAsync(
        async session =>
        {
            var (facts, head) = await store.ExamineAsync(session);
            return IRejoinTables.FindSpent(facts) is not { } found ? null : found with
            {
                IsPromoted = false, // A dump that was loaded in part looks the same (rule R7).
                Start = session.Server.Start,
                Claim = head!.State.Claim,
                Revision = $"{head.Generation} {head.Mark} {session.Server.RowsEstimate}",
            };
        },
        cancellationToken);

    public Task<IReadOnlyList<OpeningMark>> RecallAsync(Guid other, CancellationToken cancellationToken) =>
        store.ReadAsync<IReadOnlyList<OpeningMark>>(
            async session => await session.Tables.RecallAsync(other), cancellationToken);

    public Task ClaimAsync(Guid held, RejoinClaim claim, CancellationToken cancellationToken) => store.WriteAsync(
        session => _replica.ChangeAsync(session.Tables, head =>
            head.State is var state && state.Store.Incarnation == held && session.Server.Start == claim.Start
            && (state.PutBack is not null || state.Lineage != session.Server.Lineage
                || AdoNetMarks.OpeningOf(head, session.Server).IsUnproved)
                ? state with
                {
                    Store = state.Store with { Incarnation = claim.Incarnation },
                    IsComplete = true,
                    Lineage = session.Server.Lineage,
                    Start = null,
                    ProvedStart = session.Server.StartToProve,
                    PutBack = IRejoinTables.Rejoining,
                    Claim = claim,
                }
                : throw new InvalidDataException("it has changed since it was examined.")),
        cancellationToken);

    public Task<ScanPage> ScanAsync(
        RejoinClaim claim, RegisterKey? after, int limit, CancellationToken cancellationToken) => store.ReadAsync(
        async session =>
        {
            var (read, isComplete) =
                await TablePages.ReadAsync(session.Tables, new(Epoch: 0, Prefix: "", after, limit));
            Require(session, read.Head, claim);
            return TablePages.ToPage(read, isComplete);
        },
        cancellationToken);

    public Task WriteAsync(
        RejoinClaim claim, IReadOnlyList<(RegisterKey Key, AcceptorRow? Row)> rows, CancellationToken cancellationToken)
    {
        return WriteRowsAsync(WriteAllAsync, cancellationToken);

        async Task WriteAllAsync(ReplicaSession session)
        {
            for (var done = 0; done < rows.Count;)
            {
                // A record that is too large for any command is sent alone, so that the server says so.
                var bytes = 0L;
                var fitting = rows.Skip(done).Take(OptimisticReplica.CallsMax).TakeWhile((one, i) =>
                    (bytes += AdoNetAcceptor.BytesOf(one.Key, one.Row?.Value.Length ?? 0))
                    <= session.Server.CommandBytesMax || i == 0).ToList();
                done += await TryWriteAsync(session, claim, fitting) ? fitting.Count : 0;
            }
        }
    }

    public Task FinishAsync(RejoinClaim claim, Configuration fence, Floors floors, CancellationToken cancellationToken)
    {
        return WriteRowsAsync(EndClaimAsync, cancellationToken);

        async Task EndClaimAsync(ReplicaSession session)
        {
            // With a new mark, no table of registers from a dump fits this head.
            while (!await session.Tables.RaiseMarkAsync(
                Require(session, (await session.Tables.ReadAsync([])).Head, claim)))
            {
                // Another process has removed rows.
            }

            await session.ExamineAgainAsync();
            await _replica.ChangeAsync(session.Tables, head => Require(session, head, claim).State with
            {
                Store = new(claim.Incarnation, fence, head.State.Store.Floors.Merge(floors)),
                PutBack = null,
                Claim = null,
            });
        }
    }

    /// <summary>It holds no connection.</summary>
    public void Dispose()
    {
    }

    private static Head Require(ReplicaSession session, Head head, RejoinClaim claim) =>
        head.State.Claim?.Incarnation == claim.Incarnation && session.Server.Start == claim.Start
            ? head
            : throw new InvalidDataException($"it is not, or no longer, rejoining as incarnation {claim.Incarnation}.");

    /// <summary>A dump has the triggers of the change log, but neither their account nor its rights.</summary>
    private async Task WriteRowsAsync(Func<ReplicaSession, Task> step, CancellationToken cancellationToken)
    {
        try
        {
            await store.WriteAsync(MendAsync, cancellationToken);
        }
        catch (AcceptorUnavailableException failure) when (MySqlRights.AreLacking(failure.InnerException))
        {
            throw MySqlRights.WithRemedy(failure);
        }

        async Task MendAsync(ReplicaSession session)
        {
            try
            {
                await step(session);
            }
            catch (Exception failure) when (session.Dialect is MySqlDialect && MySqlRights.AreLacking(failure))
            {
                await MySqlChangeLog.RenewIfBrokenAsync(session.Sql, failure);
                await step(session);
            }
        }
    }

    /// <returns>False if another process has written meanwhile.</returns>
    private static async Task<bool> TryWriteAsync(
        ReplicaSession session, RejoinClaim claim, List<(RegisterKey Key, AcceptorRow? Row)> rows)
    {
        var read = await session.Tables.ReadAsync(rows.ConvertAll(static one => one.Key), withValues: false);
        var head = Require(session, read.Head, claim);
        var stored = read.Rows.ToDictionary(static row => row.Key);
        List<RowWrite> writes =
        [
            .. from one in rows
               where one.Row is not null
               select new RowWrite(new(one.Key, stored.GetValueOrDefault(one.Key).Stamp + 1, one.Row!), false),
        ];
        List<StoredRow> removed =
            [.. from one in rows where one.Row is null && stored.ContainsKey(one.Key) select stored[one.Key]];
        return (writes.Count == 0 || await session.Tables.WriteAsync(head, writes))
            && (removed.Count == 0 || await session.Tables.ReplaceHeadAsync(
                head, head with { Generation = AdoNetAcceptor.NewGeneration() }, removed));
    }
}
