using CasPaxos.Copies;
using CasPaxos.Following;
using CasPaxos.Records;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Following;
using CasPaxos.Simulation.Coordinating;

namespace CasPaxos.Queries.Tests.Simulated;

/// <summary>A process with the real follower. Anything may happen before and after each of its requests.</summary>
internal sealed class FollowerProcess : IFollowedCluster, IFollowerTarget
{
    private readonly FollowerRun _run;
    private readonly ModelCluster _cluster;
    private readonly FollowerLoop _loop;
    private readonly int _version;

    public FollowerProcess(FollowerRun run, int version)
    {
        (_run, _cluster, _version, Configuration) = (run, run.Cluster, version, run.Cluster.Configuration);
        Threads = new(run.Events, rate: 1);
        PageSize = run.Random.Pick([1, 2, 10]);
        _loop = new(Time);
        Threads.Start(FollowAsync);
        Threads.Start(CallAsync);
    }

    public SimulatedProcess Threads { get; }

    public Configuration Configuration { get; private set; }

    public TimeProvider Time => Threads.Clock;

    public int PageSize { get; }

    public IReadOnlyList<string> Prefixes => ["c/", "a/"];

    public long NextRandom() => _run.Random.NextInt64();

    public bool Covers(RegisterKey key) => ModelTarget.Covers(key);

    public IFollowedStore FindStore(Configuration configuration, int slot) =>
        new Store(this, configuration.Epoch, slot);

    public Task RefreshAsync(CancellationToken stop) => SendAsync(() => Configuration = _cluster.Configuration);

    public Task<Outcome> ReadSealedAsync(RegisterKey key, CancellationToken stop) => SendAsync<Outcome>(() =>
    {
        _run.SealedReads++;
        return new Outcome.Applied(default, _cluster.ReadSealed(key));
    });

    public Task<TargetHead?> ReadHeadAsync(CancellationToken stop) => SendAsync(() => _run.Target.Head);

    public async Task<IReadOnlyDictionary<RegisterKey, LedgerEntry>> ReadLedgerAsync(
        IReadOnlyList<RegisterKey> keys, CancellationToken stop) =>
        await SendAsync(() => _run.Target.Ledger.Where(one => keys.Contains(one.Key)).ToDictionary());

    public async Task<IReadOnlyList<RegisterKey>> ListLedgerAsync(
        RegisterKey? after, int limit, bool onlyFailed, CancellationToken stop) =>
        await SendAsync(() => _run.Target.Ledger
        .Where(one => !(one.Key <= after) && (!onlyFailed || one.Value.Failure is not null))
        .Select(static one => one.Key).Take(limit).ToList());

    public Task<long?> TryCommitAsync(
        long? stamp, TargetHead head, IReadOnlyList<KeyChange> changes, CancellationToken stop) => SendAsync(() =>
    {
        var result = Fails() ? throw new IOException("Down.") : _run.Target.TryCommit(stamp, head, changes, Fails);
        return Fails() ? throw new IOException("The answer is lost.") : result;
    });

    private bool Fails() => _run.Random.Chance(_run.Silence / 8);

    private Task PauseAsync(int millisecondsMax) =>
        Task.Delay(TimeSpan.FromMilliseconds(_run.Random.NextDelay(1, millisecondsMax)), Time);

    private async Task<T> SendAsync<T>(Func<T> answer)
    {
        await PauseAsync(60);
        var result = answer();
        await PauseAsync(60);
        return result;
    }

    private async Task FollowAsync()
    {
        var patience = TimeSpan.FromSeconds(_run.Random.Pick([0.1, 1]));
        var lease = new TargetLease(this, this, new(Configuration.ClusterId, "shop", _version, "all"), patience);
        var follower = new Follower(this, this, lease);
        while (true)
        {
            // Not awaited directly, because most of the time of a seed would go into throwing.
            var pass = (Task)_loop.RunOnceAsync(follower, this, CancellationToken.None);
            await pass.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (pass.Exception?.InnerException is not (null or IOException or AcceptorUnavailableException
                or RegisterUnavailableException or TargetRefusedException))
            {
                _run.Crash = $"crash: {pass.Exception}";
            }
        }
    }

    private async Task CallAsync()
    {
        while (true)
        {
            await PauseAsync(1500);
            var owed = ModelTarget.ListAcknowledged(_cluster);
            await _loop.CatchUpAsync(CancellationToken.None);
            _run.Target.CheckBarrier(owed, _version);
            _run.Barriers++;
        }
    }

    private sealed class Store(FollowerProcess process, long epoch, int slot) : IFollowedStore
    {
        public bool IsNear => slot == process.PageSize;

        public Task<JournalPage?> ReadChangesAsync(long? position, CancellationToken stop) => AskAsync(store =>
        {
            if (!process._run.HasJournal(slot))
            {
                return JournalPage.None;
            }

            if (position is not { } from || from < store.First || from > store.Journal.Count)
            {
                return new JournalPage(Changes: null, store.Journal.Count);
            }

            var changes = store.Journal.Skip((int)from).Take(2 * process.PageSize).ToList();
            return new JournalPage(changes, from + changes.Count, store.Journal.Count - from - changes.Count);
        });

        public Task<IReadOnlyList<CopiedRow>?> ReadRowsAsync(
            IReadOnlyList<RegisterKey> keys, bool withValues, CancellationToken stop) =>
            AskAsync<IReadOnlyList<CopiedRow>>(store =>
                [.. keys.Take(process._run.Random.Between(1, 5)).Select(key => Copy(store.Read(key), withValues))]);

        public Task<ScanPage?> ScanAsync(ScanRequest request, CancellationToken stop) => AskAsync(store =>
        {
            var rows = store.Rows.Values.Select(row => Copy(row, withValues: false))
                .Where(row => row.Key.Text[0] == request.Prefix[0] && !(row.Key <= request.After))
                .Select(static row => new ScannedRow(row.Key, row.Accepted, row.Value, row.Accepted)).ToList();
            return new ScanPage([.. rows.Take(request.Limit)], Complete: rows.Count <= request.Limit);
        });

        private CopiedRow Copy(CopiedRow row, bool withValues)
        {
            var bytes = row.Value.ToArray();
            if (bytes.Length > RecordHead.BytesMax && process.Fails())
            {
                bytes[process._run.Random.Next(bytes.Length)] ^= 1;
            }

            return row with { Value = withValues ? bytes : bytes.Take(RecordHead.BytesMax).ToArray() };
        }

        private Task<T?> AskAsync<T>(Func<ModelStore, T> answer)
            where T : class => process.SendAsync(() =>
            epoch != process._cluster.Configuration.Epoch || slot == process._run.Down
            || process._run.Random.Chance(process._run.Silence)
                ? null
                : answer(process._cluster.StoreOf(slot)));
    }
}
