using System.Collections.Concurrent;
using System.Collections.Immutable;
using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Following;

/// <summary>The real stores of a follower. It avoids one that hangs, which would otherwise delay every pass.</summary>
/// <param name="registers">Makes the sealed reads, and knows the configuration.</param>
/// <param name="open">Returns the stores of a configuration.</param>
internal sealed class FollowedCluster(RegisterClient registers, Func<Configuration, ImmutableArray<OpenedSlot?>> open)
    : IFollowedCluster
{
    /// <summary>A store is avoided for so many times as long as its failure has taken.</summary>
    private const int AvoidanceFactor = 20;
    private const int DoublingsMax = 5;

    /// <summary>A database returns whole values of up to 1 MiB, without a limit for their sum.</summary>
    private const int DatabaseKeysMax = 64;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>A database whose change log is off is asked again after this time, and not for each page.</summary>
    private static readonly TimeSpan LogPause = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<Guid, long> _unlogged = [];
    private readonly ConcurrentDictionary<Guid, (long At, TimeSpan Took)> _failures = [];
    private int _doublings;
    private long _refreshedAt;

    public Configuration Configuration => registers.Configuration;

    public TimeProvider Time => registers.Time;

    public int PageSize => JournalPage.KeysMax;

    /// <summary>Says why these slots can never be followed; null if they can.</summary>
    public string? FindObstacle() => Configuration is var now && now.IsReadQuorum(SlotSet.Of(now.All.ToList().Where(
        slot => now.Members[slot].Address?.StartsWith(ISlotStore.GrainStorage, StringComparison.Ordinal) != true)))
        ? null
        : ISlotStore.NoListing;

    public long NextRandom() => Random.Shared.NextInt64();

    public IFollowedStore FindStore(Configuration configuration, int slot) =>
        new Store(this, open(configuration.Whole)[slot]!, configuration.Epoch);

    public async Task RefreshAsync(CancellationToken stop)
    {
        // If too many stores are late, then the network or this machine is slow.
        if (_failures.Values.Any(static failure => failure.Took >= Patience))
        {
            (_doublings, _refreshedAt) = (Math.Min(CountDoublings() + 1, DoublingsMax), Time.GetTimestamp());
        }

        _failures.Clear();
        await ((Task)registers.Configurations.ExchangeAsync(stop)).WaitAsync(Patience, Time, stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task<Outcome> ReadSealedAsync(RegisterKey key, CancellationToken stop) => registers.ExecuteAnyAsync(
        key, RegisterClient.NewOperation(new Change.SealedRead()) with { KeepsPacked = true }, timeout: null, stop);

    private int CountDoublings() => Time.GetElapsedTime(_refreshedAt) < TimeSpan.FromMinutes(5) ? _doublings : 0;

    private async Task<T?> AskAsync<T>(
        OpenedSlot slot, TimeSpan patience, Func<CancellationToken, Task<T>> ask, CancellationToken stop)
        where T : class?
    {
        if (!slot.CanList || (_failures.TryGetValue(slot.Incarnation, out var last)
            && Time.GetElapsedTime(last.At) < AvoidanceFactor * last.Took))
        {
            return null;
        }

        var began = Time.GetTimestamp();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter((patience * (1 << CountDoublings())) + TimeSpan.FromMilliseconds(50));
        try
        {
            return await ask(limit.Token);
        }
        catch (Exception failure) when (
            failure is AcceptorUnavailableException or ObjectDisposedException or OperationCanceledException)
        {
            stop.ThrowIfCancellationRequested();
            _failures[slot.Incarnation] = (Time.GetTimestamp(), Time.GetElapsedTime(began));
            return null;
        }
    }

    private sealed class Store(FollowedCluster cluster, OpenedSlot slot, long epoch) : IFollowedStore
    {
        private readonly IJournaledStore? _journal = IJournalSource.Of(slot.Acceptor);

        public bool IsNear => _journal is IFollowingStore;

        public Task<JournalPage?> ReadChangesAsync(long? position, CancellationToken stop) => cluster.AskAsync(
            slot,
            Patience,
            token => _journal?.ReadChangesAsync(epoch, position, token) ?? ReadLogAsync(position, token),
            stop);

        public Task<IReadOnlyList<CopiedRow>?> ReadRowsAsync(
            IReadOnlyList<RegisterKey> keys, bool withValues, CancellationToken stop) => cluster.AskAsync(
            slot,
            Patience,
            token => _journal?.ReadRowsAsync(epoch, keys, withValues, token) ?? ReadAsync(keys, token),
            stop);

        /// <summary>A store on a slow disk takes up to 3 s to end a page.</summary>
        public Task<ScanPage?> ScanAsync(ScanRequest request, CancellationToken stop) =>
            cluster.AskAsync(slot, 2 * Patience, token => slot.Acceptor.ScanAsync(request, token), stop);

        private async Task<JournalPage> ReadLogAsync(long? position, CancellationToken stop)
        {
            if (DatabaseSnapshots.LogOf(slot.Acceptor) is not { } log
                || (cluster._unlogged.TryGetValue(slot.Incarnation, out var at)
                    && cluster.Time.GetElapsedTime(at) < LogPause))
            {
                return JournalPage.None;
            }

            var page = await log.ReadChangesAsync(epoch, position, stop);
            if (!page.HasJournal)
            {
                cluster._unlogged[slot.Incarnation] = cluster.Time.GetTimestamp();
            }

            return page;
        }

        private async Task<IReadOnlyList<CopiedRow>> ReadAsync(IReadOnlyList<RegisterKey> keys, CancellationToken stop)
        {
            var read = new AcceptorRequest.Read(epoch);
            var replies = await slot.Acceptor.AskAsync(
                [.. keys.Take(DatabaseKeysMax).Select(key => new AcceptorCall(key, read))], stop);
            List<CopiedRow> rows =
            [
                .. replies.TakeWhile(static reply => reply is AcceptorReply.Report).Cast<AcceptorReply.Report>()
                    .Select((report, index) => new CopiedRow(keys[index], report.AcceptedBallot, report.Value)),
            ];
            return rows.Count > 0 ? rows : throw new AcceptorUnavailableException(ReplyText.Of(replies[0]), false);
        }
    }
}
