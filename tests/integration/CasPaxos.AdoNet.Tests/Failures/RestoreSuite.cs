using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>
/// A database that lacks commits never serves, and one that has only restarted does (rule 5, trap T-A12).
/// </summary>
public abstract class RestoreSuite(FailingServers servers) : FailureSuite(servers)
{
    private const string Restored = "restored to an earlier state";

    [Fact]
    public async Task A_dump_that_is_loaded_into_the_running_server_ends_the_replica()
    {
        var cluster = await StartThreeAsync();
        var loadAsync = await Admin.DumpAsync(Database);
        await AcceptAsync(cluster, 2, "new", 0, 1);
        await HeardAsync(cluster, at: 1);

        await loadAsync();

        // Its connections are still open.
        await FailAsync(First(cluster).AcceptAsync("a", B(3), "v"));
        await RefusedAsync(First(cluster), "lost promises");
        await RefusedAsync(First(await OpenAsync()), "lost promises");
    }

    [Fact]
    public async Task A_database_that_was_wiped_or_initialised_again_is_not_taken_for_the_replica_that_it_was()
    {
        var acceptor = First(await StartOneAsync());

        await Admin.WipeAsync(Database);
        var wiped = await RefusedAsync(acceptor, "lost promises");
        await Replicas.InitializeAsync(Owner);

        Assert.False(wiped.MayHaveTakenEffect);
        for (var attempt = 0; attempt < 3; attempt++)
        {
            Assert.False((await FailAsync(acceptor.PrepareAsync("a", B(1)))).MayHaveTakenEffect);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_backup_that_is_started_in_place_of_the_original_refuses_and_the_original_may_return()
    {
        var cluster = await StartThreeAsync();
        var backup = await Admin.CopyFilesAsync();
        await AcceptAsync(cluster, 2, "new", 0, 1); // Acknowledged by a majority. Replica 2 has missed it.
        await HeardAsync(cluster, at: 2);
        Ways[1].Mode = ProxyMode.Refuse;

        var original = await Admin.ReplaceFilesAsync(backup);
        await Admin.Server.RestartAsync();

        // If the copy served, replicas 0 and 2 would be a majority, and would agree on the old value.
        await HasAsync(cluster.Slots[2].Acceptor, 1, "old");
        var refusal = await RefusedAsync(First(cluster), Restored);
        Assert.False(refusal.MayHaveTakenEffect);
        Assert.Contains("start the server with the original", refusal.Message, StringComparison.Ordinal);

        await Admin.Server.RestartAsync(); // That does not help.
        await RefusedAsync(First(cluster), Restored);

        await Admin.ReplaceFilesAsync(original);
        await Admin.Server.RestartAsync();
        await HasAsync(First(cluster), 2, "new");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_backup_that_was_let_in_by_a_replica_that_knew_nothing_is_ended_when_another_one_returns()
    {
        var cluster = await StartThreeAsync();
        Ways[2].Mode = ProxyMode.Refuse;
        var backup = await Admin.CopyFilesAsync();
        await AcceptAsync(cluster, 2, "new", 0, 1);
        await HeardAsync(cluster, at: 1);
        cluster.Dispose(); // This process would still tell the third replica.
        Ways[1].Mode = ProxyMode.Refuse;
        var original = await Admin.ReplaceFilesAsync(backup);
        Ways[2].Mode = ProxyMode.Pass;
        await Admin.Server.RestartAsync();
        cluster = await OpenAsync();
        await HasAsync(First(cluster), 1, "old");
        await AcceptAsync(cluster, 3, "of the copy", 0);
        await HeardAsync(cluster, at: 2);

        Ways[1].Mode = ProxyMode.Pass;

        await RefusedAsync(First(cluster), Restored, mayServe: true);

        // The original lacks the promises of the copy, so it does not serve either.
        await Admin.ReplaceFilesAsync(original);
        await Admin.Server.RestartAsync();
        await RefusedAsync(First(cluster), "another copy of it has served");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_replica_on_an_unsafe_server_still_exposes_an_old_copy()
    {
        var cluster = await StartThreeAsync();
        var backup = await Admin.CopyFilesAsync();
        await AcceptAsync(cluster, 2, "new", 0, 1);
        await HeardAsync(cluster, at: 1);
        await WhileAsync(Others.RelaxAsync, async () =>
        {
            await Admin.ReplaceFilesAsync(backup);
            await Admin.Server.RestartAsync();

            await RefusedAsync(First(cluster), Restored);
        });
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Servers_that_were_killed_together_serve_again_by_themselves()
    {
        var cluster = await StartThreeAsync();

        await Task.WhenAll(Admin.Server.KillAsync(), Others.Server.KillAsync());
        await Task.WhenAll(Admin.Server.RestartAsync(), Others.Server.RestartAsync());

        await Task.WhenAll(cluster.Slots.Select(slot => HasAsync(slot.Acceptor, 1, "old")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Two_of_three_serve_after_a_restart_of_all_when_the_third_is_gone_for_good()
    {
        var cluster = await StartThreeAsync();
        await Task.WhenAll(Admin.Server.KillAsync(), Others.Server.KillAsync());
        Ways[1].Mode = ProxyMode.Refuse;

        await Admin.Server.RestartAsync();
        await RefusedAsync(First(cluster), "one more replica");
        await Others.Server.RestartAsync();

        await AcceptAsync(cluster, 2, "w", 0, 2);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_restarted_replica_serves_while_another_one_hangs()
    {
        await StartThreeAsync();
        var cluster = await OpenAsync(Brisk);

        Ways[2].Mode = ProxyMode.BlackHole;
        await Admin.Server.RestartAsync();

        await HasAsync(First(cluster), 1, "old");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_promoted_standby_does_not_serve_even_if_it_has_every_mark()
    {
        var cluster = await StartThreeAsync();

        await Admin.PromoteAsync();

        await RefusedAsync(First(cluster), "restored or promoted");
        await ProblemAsync(cluster, "caspaxos cluster refill");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Marks_that_cannot_be_raised_show_in_the_status_until_they_can()
    {
        var cluster = await StartThreeAsync();
        Assert.Null((await StatusAsync(cluster)).Warning);

        await Admin.BreakMarksAsync(Database, broken: true);
        await AcceptAsync(cluster, 2, "new", 0);
        var status = await Eventually.ReachedAsync(() => StatusAsync(cluster), seen => seen.Warning is not null);
        await Admin.BreakMarksAsync(Database, broken: false);

        Assert.True(status.Serves, status.Problem);
        Assert.Matches("old copy .* does not work. Replica 0 .*broken on purpose", status.Warning);
        await Eventually.ReachedAsync(() => StatusAsync(cluster), seen => seen is { Serves: true, Warning: null });
        await HeardAsync(cluster, at: 1);
    }

    private static IAcceptor First(OpenedCluster cluster) => cluster.Slots[0].Acceptor;
}

public sealed class RestoreOnPostgres(PostgresServers servers) : RestoreSuite(servers), IClassFixture<PostgresServers>;

public sealed class RestoreOnMariaDb(MariaDbServers servers) : RestoreSuite(servers), IClassFixture<MariaDbServers>
{
    [Fact]
    public async Task A_late_verdict_does_not_end_a_replica_that_has_rejoined_meanwhile()
    {
        await CreateDatabaseAsync();
        var first = await Replicas.InitializeAsync(Owner);
        var store = (AdoNetSlotStore)Replicas.StoresOf(Owner)[0];
        var replica = new OptimisticReplica(TimeProvider.System, AdoNetAcceptor.NewGeneration);

        await store.WriteAsync(
            async session =>
            {
                var marks = new AdoNetMarks(session, new(first.ClusterId, first.Incarnations[0], replica), replica);
                await marks.ReadAsync();
                await replica.ChangeAsync(session.Tables, static head =>
                    head.State with { Store = head.State.Store with { Incarnation = Guid.NewGuid() } });
                await marks.EndServiceAsync("It lacks a mark.");
            },
            default);

        Assert.Null((await store.ProbeAsync(default)).Opening!.PutBack);
    }
}

[Trait("Category", "Slow")]
public sealed class RestoreOnMySql(MySqlServers84 servers) : RestoreSuite(servers), IClassFixture<MySqlServers84>;

[Trait("Category", "Slow")]
public sealed class RestoreOnMariaDbWithOldestDriver(MariaDbServersWithOldestDriver servers)
    : RestoreSuite(servers), IClassFixture<MariaDbServersWithOldestDriver>;

[Trait("Category", "Slow")]
public sealed class RestoreOnMySqlWithItsOwnDriver(MySqlServersWithTheirOwnDriver servers)
    : RestoreSuite(servers), IClassFixture<MySqlServersWithTheirOwnDriver>;
