using System.Collections.Concurrent;
using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;

namespace CasPaxos.Registers.Copies;

/// <summary>A member whose journal can be read.</summary>
internal sealed record CopySource(int Slot, IJournaledStore Store);

/// <summary>The members as one pass over a peer's journal sees them.</summary>
/// <param name="Configuration">All requests name its epoch.</param>
/// <param name="Own">The store that catches up.</param>
/// <param name="Peer">The store that gives the values.</param>
/// <param name="FindOthers">Returns the further stores that answer at present. They confirm the values.</param>
internal sealed record CopyRoute(
    Configuration Configuration, IFollowingStore Own, CopySource Peer, Func<IReadOnlyList<CopySource>> FindOthers)
{
    /// <summary>Gets the number of rows after each copy, so a pass that fails later is counted too.</summary>
    public Action<int>? Copied { get; init; }

    /// <summary>Returns true while the store is whole through other peers, so that this pass is in no hurry.</summary>
    public Func<bool> IsWhole { get; init; } = static () => false;
}

/// <summary>Carries out the steps of <see cref="CopyChoice"/>, until a store holds the rows of a peer.</summary>
#pragma warning disable CA1001 // The semaphore needs no disposal, because its wait handle is never used.
internal sealed class RowCopier(RegisterClient registers)
#pragma warning restore CA1001
{
    /// <summary>A rewrite takes the ballot away from a writer, so a write in flight gets time first.</summary>
    private const int LooksBeforeRewrite = 2;

    private const int LooksMax = 8;
    private const int RewritesAtOnce = 256;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>A store with a hanging disk still shows its journal, but would delay every page.</summary>
    private static readonly TimeSpan AvoidFor = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<int, long> _failedAt = [];

    /// <summary>All peers name the same missed writes. One page at a time copies each of them only once.</summary>
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>Returns those rows that the store lacks, each with the ballot that the store has.</summary>
    public static async Task<List<(CopiedRow Named, Ballot Own)>> FindLackingAsync(
        CopyRoute route, IEnumerable<CopiedRow> named, CancellationToken cancellationToken)
    {
        List<CopiedRow> rows =
            [.. named.Where(row => !row.Accepted.IsZero && !route.Configuration.IsLeftover(row.Key, route.Peer.Slot))];
        rows = await route.Own.ExceptCommittedAsync(route.Configuration.Epoch, rows, cancellationToken);
        var own = await RowHeads.ReadAsync(route.Own, route.Configuration.Epoch, rows, cancellationToken);

        // A lost row takes no copy. The verification reports it (rule M15).
        return
        [
            .. rows.Zip(own, static (row, held) => (Named: row, Own: held.Accepted))
                .Where(static pair => pair.Own < pair.Named.Accepted && pair.Own != AcceptorRow.Lost.Accepted),
        ];
    }

    /// <summary>Returns when the store holds each row's ballot or a higher one, or the peer no longer does.</summary>
    /// <param name="route">The members.</param>
    /// <param name="named">At most <see cref="JournalPage.KeysMax"/> rows of the peer.</param>
    /// <param name="cancellationToken">Stops the work.</param>
    /// <returns>How many rows the peer has erased since it named them.</returns>
    /// <exception cref="AcceptorUnavailableException">Too few members answer.</exception>
    public async Task<int> CopyAsync(
        CopyRoute route, IEnumerable<CopiedRow> named, CancellationToken cancellationToken)
    {
        await Surroundings.EnterAsync(_turn, cancellationToken);
        try
        {
            var tally = new Tally();
            for (var look = 0; await FindLackingAsync(route, named, cancellationToken) is [_, ..] lacking; look++)
            {
                if (look == LooksMax)
                {
                    throw new AcceptorUnavailableException(
                        $"{lacking.Count} registers could not be copied from replica {route.Peer.Slot}, because no " +
                        "quorum has confirmed them.",
                        mayHaveTakenEffect: false);
                }

                await Task.Delay(look == 0 ? TimeSpan.Zero : Pause, registers.Time, cancellationToken);
                await LookAsync(route, lacking, look >= LooksBeforeRewrite, tally, cancellationToken);
                named = [.. lacking.Select(static pair => pair.Named).Where(row => !tally.Done.Contains(row.Key))];
            }

            return tally.Erased;
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<(int Slot, List<CopiedRow>? Rows)> TryReadHeadsAsync(
        CopyRoute route, CopySource other, List<RegisterKey> keys, CancellationToken cancellationToken)
    {
        if (_failedAt.TryGetValue(other.Slot, out var at) && registers.Time.GetElapsedTime(at) < AvoidFor)
        {
            return (other.Slot, null);
        }

        try
        {
            var epoch = route.Configuration.Epoch;
            return (other.Slot, await RowHeads.ReadAsync(other.Store, epoch, keys, cancellationToken));
        }
        catch (Exception failure) when (
            failure is AcceptorUnavailableException or ObjectDisposedException or OperationCanceledException)
        {
            _failedAt[other.Slot] = registers.Time.GetTimestamp();
            return (other.Slot, null); // The rows then lack its vote.
        }
    }

    private async Task LookAsync(
        CopyRoute route,
        List<(CopiedRow Named, Ballot Own)> lacking,
        bool rewrites,
        Tally tally,
        CancellationToken stop)
    {
        var (epoch, keys) = (route.Configuration.Epoch, lacking.ConvertAll(static pair => pair.Named.Key));
        var ticket = await route.Own.BeginInstallAsync(stop); // Before any source is read (rule 44).
        var heads = Task.WhenAll(route.FindOthers().Select(other => TryReadHeadsAsync(route, other, keys, stop)));
        for (var first = 0; first < keys.Count;)
        {
            var rows = await route.Peer.Store.ReadRowsAsync(epoch, keys[first..], withValues: true, stop);
            var others = Array.FindAll(await heads, static other => other.Rows is not null);
            var steps = rows.Index().ToLookup(
                one => CopyChoice.Choose(
                    route.Configuration,
                    lacking[first + one.Index].Own,
                    route.Peer.Slot,
                    one.Item,
                    others.Select(other => (other.Slot, other.Rows![first + one.Index]))),
                static one => one.Item);
            tally.Done.UnionWith(steps[CopyStep.Pass].Select(static row => row.Key));
            tally.Erased += steps[CopyStep.Pass].Count();
            if (steps[CopyStep.Install].ToList() is [_, ..] chosen)
            {
                var installed = await route.Own.InstallAsync(epoch, ticket, chosen, stop);
                tally.Done.UnionWith(installed == chosen.Count ? chosen.Select(static row => row.Key) : []);
                route.Copied?.Invoke(installed);
            }

            foreach (var batch in (rewrites ? steps[CopyStep.Rewrite] : []).Chunk(RewritesAtOnce))
            {
                await RewriteAsync(route, batch, tally, stop);
            }

            first += rows.Count;
        }
    }

    /// <summary>A register that nobody can read must not stop all others. The verification reports it.</summary>
    private async Task RewriteAsync(CopyRoute route, CopiedRow[] rows, Tally tally, CancellationToken stop)
    {
        var results = await Task.WhenAll(rows.Select(RewriteOneAsync));
        tally.Done.UnionWith(rows.Where((_, i) => results[i] is RewriteResult.Damaged or RewriteResult.Unreadable)
            .Select(static row => row.Key));
        route.Copied?.Invoke(results.Count(static result => result == RewriteResult.Rewritten));

        Task<RewriteResult> RewriteOneAsync(CopiedRow row)
        {
            // A large value needs longer than the usual phase: one more for each MiB.
            var usual = registers.Options.Proposer.PhaseTimeout * (1 + (row.Value.Length >> 20));
            return registers.Slots.RewriteAsync(
                row.Key, route.Configuration, acceptsLoss: false, new GrowingTimeout(usual, registers.Time), stop);
        }
    }

    private sealed class Tally
    {
        /// <summary>The keys that need no further look.</summary>
        public HashSet<RegisterKey> Done { get; } = [];

        public int Erased { get; set; }
    }
}
