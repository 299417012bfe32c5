using System.Collections.Concurrent;
using System.Text;
using CasPaxos.Following;
using CasPaxos.Increments;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Following;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>A continuous backup and a follower on three databases, with and without their change logs.</summary>
public abstract class RestorePointSuite(FailingServers servers) : FailureSuite(servers)
{
    private static readonly ChainSettings Settings =
        new(TimeSpan.FromSeconds(1), TimeSpan.FromDays(1), TimeSpan.FromDays(1), Rate: 100_000, () => null);

    private readonly ConcurrentDictionary<string, string> _acknowledged = [];
    private readonly ConcurrentQueue<string> _warnings = [];
    private OpenedCluster _cluster = null!;
    private RegisterClient _registers = null!;
    private ChainStore _store = null!;

    [Fact]
    public async Task Increments_have_changes_deletions_and_large_values_and_end_when_the_log_is_turned_off()
    {
        await using var keeper = await StartAsync();
        await PutAsync("gone", "v");
        var moments = new Dictionary<string, Dictionary<string, string>>();
        moments[await StepAsync(keeper)] = new(_acknowledged);

        // They need several pages, by their bytes and by their number.
        await Task.WhenAll(Enumerable.Range(0, 12).Select(i => PutAsync($"large/{i}", new('x', 900_000))));
        await Task.WhenAll(Enumerable.Range(0, 1100).Select(i => PutAsync($"many/{i}", $"{i}")));
        moments[await StepAsync(keeper)] = new(_acknowledged);
        await _registers.DeleteAsync(new RegisterKey("gone"));
        await _registers.EraseAsync(new RegisterKey("gone"));
        _acknowledged.TryRemove("gone", out _);
        await PutAsync("many/7", "changed");
        moments[await StepAsync(keeper)] = new(_acknowledged);

        foreach (var (id, expected) in moments)
        {
            Assert.Equal(expected, await RestoreAsync(id));
        }

        await SetAsync(isWanted: false);
        await Eventually.HoldsAsync(async () => await TryStepAsync(keeper) && keeper.State.OnlyBases);
        Assert.Contains(_warnings, static text => text.Contains("restore points follow BackupInterval"));
    }

    [Fact]
    public async Task The_logs_are_switched_although_a_transaction_outlasts_the_first_attempt()
    {
        await (await StartAsync()).DisposeAsync();
        Task<List<ReplicaLog>> switching;

        await using (await Admin.LockAsync(Database, "a"))
        {
            switching = new ClusterLogs(_registers, TimeSpan.FromMinutes(1))
                .SetAsync(isWanted: false, _cluster.Members.FindNew, default);
            await Task.WhenAny(switching, Task.Delay(TimeSpan.FromSeconds(2)));
        }

        Assert.All(await switching, log => Assert.Equal((ChangeLogState.Off, null), (log.State, log.Problem)));
    }

    [Fact]
    public async Task One_log_of_three_causes_no_further_bases()
    {
        await using var keeper = await StartAsync();
        foreach (var slot in (int[])[1, 2])
        {
            await ((IChangeLogStore)Replicas.StoresOf(Databases[slot])[0])
                .ResetChangeLogAsync(_cluster.Configuration.Incarnations[slot], isWanted: false, default);
        }

        await Eventually.HoldsAsync(async () => await TryStepAsync(keeper) && keeper.State.BaseAt is not null);

        Assert.True(keeper.State.OnlyBases);
        Assert.DoesNotContain(_warnings, static text => text.Contains("Too few replicas"));
    }

    [Fact]
    public async Task With_two_logs_of_three_an_outage_of_one_causes_one_base_and_increments_return_with_it()
    {
        await using var keeper = await StartAsync();
        await ((IChangeLogStore)Replicas.StoresOf(Databases[2])[0])
            .ResetChangeLogAsync(_cluster.Configuration.Incarnations[2], isWanted: false, default);
        await StepAsync(keeper);
        var before = keeper.State.BaseAt;

        await Admin.Server.KillAsync();

        // A missed answer does not end a chain. Only an increment that fails does.
        Assert.True(await new ChainWriter(_registers, _store, Settings).HasJournalsAsync(isGrowing: true, default));
        await Eventually.HoldsAsync(async () => await TryStepAsync(keeper) && keeper.State.BaseAt != before);
        await Eventually.HoldsAsync(() => TryStepAsync(keeper));

        Assert.Equal((true, null), (keeper.State.OnlyBases, keeper.Base));
        Assert.Contains(_warnings, static text => text.Contains("restore points follow BackupInterval"));
        await PutAsync("meanwhile", "v");
        await Admin.Server.RestartAsync();
        Assert.Equal(_acknowledged, await RestoreAsync(await StepAsync(keeper)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Under_load_each_restore_point_has_what_was_acknowledged_although_servers_restart()
    {
        await using var keeper = await StartAsync();
        using var stop = new CancellationTokenSource();
        var writing = Task.WhenAll(Enumerable.Range(0, 4).Select(writer => Task.Run(async () =>
        {
            for (var i = 0; !stop.IsCancellationRequested; i++)
            {
                await PutAsync($"w/{writer}/{i}", "once");
                await Task.Delay(5);
            }
        })));
        var moments = new Dictionary<string, string[]>();

        for (var round = 0; round < 8; round++)
        {
            await (round == 2 ? Admin.Server.RestartAsync()
                : round == 5 ? Others.Server.RestartAsync()
                : PutAsync($"round/{round}", "v"));
            string[] owed = [.. _acknowledged.Keys];
            moments[await StepAsync(keeper)] = owed;
        }

        await stop.CancelAsync();
        await writing;
        foreach (var (id, owed) in moments)
        {
            Assert.Empty(owed.Except((await RestoreAsync(id)).Keys));
        }
    }

    [Fact]
    public async Task A_follower_reads_only_the_changes_while_the_log_is_on_and_compares_again_without_it()
    {
        await (await StartAsync()).DisposeAsync();
        var (cluster, target) = (new FollowedCluster(_registers, _cluster.Open), new Ledger());
        var definition = new TargetDefinition(_cluster.Configuration.ClusterId, "", 1, "");
        var follower = new Follower(cluster, target, new(cluster, target, definition, TimeSpan.Zero));
        await PutAsync("f/before", "1");
        await Eventually.HoldsAsync(async () => !(await FollowAsync()).HasMore && target.Positions == 3);

        await PutAsync("f/logged", "2");
        await _registers.DeleteAsync(new RegisterKey("f/before"));
        var comparisons = target.Comparisons;
        Assert.False((await FollowAsync()).IsByComparison);
        Assert.Equal(["f/logged"], target.Keys);
        Assert.Equal(comparisons, target.Comparisons);

        await SetAsync(isWanted: false);
        await PutAsync("f/unlogged", "3");
        Assert.True((await FollowAsync()).IsByComparison);
        Assert.Equal(["f/logged", "f/unlogged"], target.Keys);

        async Task<PassResult> FollowAsync() => (await Eventually.ReachedAsync(
            async () =>
            {
                await cluster.RefreshAsync(default);
                return await follower.PassAsync(new(1, 0), default);
            },
            static result => result?.Complete is not null))!;
    }

    private async Task<ChainKeeper> StartAsync()
    {
        _cluster = await StartThreeAsync();
        _registers = new(
            _cluster.Configuration, [.. _cluster.Slots.Select(one => one.Acceptor)], null, PatientOptions.Client);
        _store = Scope.AddClient(new ChainStore(new FolderStorage(Scope.NewFolder())));
        await SetAsync(isWanted: true);
        return new(_registers, _store, Settings, new())
        {
            Warn = (warning, _) => _warnings.Enqueue(warning),
        };
    }

    private Task<List<ReplicaLog>> SetAsync(bool isWanted) => Eventually.ReachedAsync(
        () => new ClusterLogs(_registers, TimeSpan.FromMinutes(1))
            .SetAsync(isWanted, _cluster.Members.FindNew, default),
        logs => logs.TrueForAll(log => log.State == (isWanted ? ChangeLogState.On : ChangeLogState.Off)));

    private async Task PutAsync(string key, string value)
    {
        await Eventually.ReachedAsync(
            () => _registers.PutAsync(new RegisterKey(key), Encoding.UTF8.GetBytes(value)),
            static outcome => outcome is Outcome.Applied);
        _acknowledged[key] = value;
    }

    /// <summary>A busy machine may fail a cut.</summary>
    private static async Task<bool> TryStepAsync(ChainKeeper keeper)
    {
        await (keeper.Base ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await Record.ExceptionAsync(() => keeper.StepAsync(() => null, default)) is null;
    }

    /// <summary>Steps until there is an increment that was taken after the call.</summary>
    private async Task<string> StepAsync(ChainKeeper keeper)
    {
        var before = keeper.State.Head?.Id;
        await Eventually.HoldsAsync(async () => await TryStepAsync(keeper)
            && keeper.State.Head?.Id is { } id && id != before
            && (await _store.ListAsync("", default)).Any(file => file.Id == id && file.Parent is not null));
        return keeper.State.Head!.Id;
    }

    private async Task<Dictionary<string, string>> RestoreAsync(string id)
    {
        var chain = new ChainFolder(await _store.ListAsync("", default)).ChainOf(id);
        using var reader = await ChainReader.OpenAsync(_store, chain, new Pace(TimeProvider.System), default);

        // The register "a" of the base class holds no record.
        return reader.Lines.Where(static line => line.Key != "a")
            .ToDictionary(static line => line.Key!, static line => Encoding.UTF8.GetString(line.Value!.Value.Span));
    }

    /// <summary>A target that has nothing but its ledger.</summary>
    private sealed class Ledger : IFollowerTarget
    {
        private readonly SortedDictionary<RegisterKey, LedgerEntry> _entries = [];
        private TargetHead? _head;

        public IReadOnlyList<string> Prefixes => ["f/"];

        public IEnumerable<string> Keys => _entries.Keys.Select(static key => key.Text);

        public int Positions => _head?.Positions.ByStore.Count ?? 0;

        public int Comparisons { get; private set; }

        public bool Covers(RegisterKey key) => key.Text.StartsWith("f/", StringComparison.Ordinal);

        public Task<TargetHead?> ReadHeadAsync(CancellationToken stop) => Task.FromResult(_head);

        public Task<IReadOnlyDictionary<RegisterKey, LedgerEntry>> ReadLedgerAsync(
            IReadOnlyList<RegisterKey> keys, CancellationToken stop) =>
            Task.FromResult<IReadOnlyDictionary<RegisterKey, LedgerEntry>>(_entries);

        public Task<IReadOnlyList<RegisterKey>> ListLedgerAsync(
            RegisterKey? after, int limit, bool onlyFailed, CancellationToken stop)
        {
            Comparisons += onlyFailed ? 0 : 1;
            return Task.FromResult<IReadOnlyList<RegisterKey>>(onlyFailed ? [] : [.. _entries.Keys]);
        }

        public Task<long?> TryCommitAsync(
            long? stamp, TargetHead head, IReadOnlyList<KeyChange> changes, CancellationToken stop)
        {
            _head = head;
            foreach (var change in changes)
            {
                _entries.Remove(change.Key);
                if (change.Current is { Exists: true } current)
                {
                    _entries[change.Key] = new(current.ETag, head.Build);
                }
            }

            return Task.FromResult<long?>(0);
        }
    }
}

public sealed class RestorePointsOnPostgres(PostgresServers servers)
    : RestorePointSuite(servers), IClassFixture<PostgresServers>;

public sealed class RestorePointsOnMariaDb(MariaDbServers servers)
    : RestorePointSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class RestorePointsOnMySql(MySqlServers84 servers)
    : RestorePointSuite(servers), IClassFixture<MySqlServers84>;
