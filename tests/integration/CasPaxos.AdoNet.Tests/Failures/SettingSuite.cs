using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>A server that could lose commits, or takes none, is one failed replica.</summary>
public abstract class SettingSuite(FailingServers servers) : FailureSuite(servers)
{
    [Fact]
    public async Task An_unsafe_setting_stops_a_running_replica_and_an_init_until_it_is_corrected()
    {
        var cluster = await StartOneAsync();
        var (acceptor, fresh) = (cluster.Slots[0].Acceptor, NewName());
        await Admin.QueryAsync($"CREATE DATABASE {fresh}");

        await WhileAsync(Admin.RelaxAsync, async () =>
        {
            var status = await StatusAsync(cluster);
            var write = await FailAsync(acceptor.AcceptAsync("a", B(2), "w"));
            var start = await Assert.ThrowsAsync<ClusterException>(() => OpenAsync());
            var init = await Assert.ThrowsAsync<ClusterException>(
                () => Replicas.InitializeAsync(WithDriver(Admin.ConnectionString(fresh))));

            Assert.All(
                [status.Problem, write.Message, start.Message, init.Message],
                text => Assert.Contains(Admin.DurabilitySetting, text));
            Assert.False(write.MayHaveTakenEffect);
        });

        await HasAsync(acceptor, 1, "v1");
    }

    [Fact]
    public async Task One_unsafe_server_of_three_is_one_failed_replica_for_a_process_that_starts()
    {
        await StartThreeAsync();
        OpenedCluster cluster = null!;

        await WhileAsync(Admin.RelaxAsync, async () =>
        {
            cluster = await OpenAsync();

            Assert.Contains(cluster.Warnings, warning => warning.Contains(Admin.DurabilitySetting));
            await RefusedAsync(cluster.Slots[0].Acceptor, Admin.DurabilitySetting);
            await AcceptAsync(cluster, 2, "new", 1, 2);
        });

        await HasAsync(cluster.Slots[0].Acceptor, 1, "old");
    }

    [Fact]
    public async Task An_init_names_a_read_only_database_before_it_writes_to_any()
    {
        await CreateDatabaseAsync();
        var (other, name) = (await ServerAsync(1), NewName());
        await other.QueryAsync($"CREATE DATABASE {name}");
        string[] both = [WithDriver(other.ConnectionString(name)), Owner];

        await WhileAsync(readOnly => Admin.SetReadOnlyAsync(Database, readOnly), async () => Assert.Matches(
            $"Replica 1 .*read-only.*{Admin.ReadOnlySetting}",
            (await Assert.ThrowsAsync<ClusterException>(() => Replicas.InitializeAsync(both))).Message));

        Assert.Equal(2, (await Replicas.InitializeAsync(both)).Slots); // Without Resume, so the first one was empty.
    }

    [Fact]
    public async Task A_read_only_replica_takes_no_write_says_why_and_serves_again_afterwards()
    {
        await StartThreeAsync();
        OpenedCluster cluster = null!;

        await WhileAsync(readOnly => Admin.SetReadOnlyAsync(Database, readOnly), async () =>
        {
            cluster = await OpenAsync();
            var refused = await FailAsync(cluster.Slots[0].Acceptor.AcceptAsync("a", B(2), "w"));

            Assert.Contains(Admin.ReadOnlySetting, refused.Message);
            Assert.Contains(Admin.ReadOnlySetting, (await StatusAsync(cluster)).Problem);
            Assert.False(refused.MayHaveTakenEffect);
        });

        await HasAsync(cluster.Slots[0].Acceptor, 1, "old");
        await AcceptAsync(cluster, 2, "w", 0);
    }

    [Fact]
    public async Task A_read_only_database_is_not_refilled_even_by_its_superuser()
    {
        var cluster = await StartThreeAsync();
        var (store, members) = ((IRefillableStore)Replicas.StoresOf(Owner)[0], cluster.Configuration);

        await WhileAsync(readOnly => Admin.SetReadOnlyAsync(Database, readOnly), async () =>
        {
            var refusal = await Assert.ThrowsAnyAsync<Exception>(() => store.RefillAsync(
                members.Incarnations[0], StoredIdentity.OfNew(members.ClusterId, Guid.NewGuid()), default));

            Assert.Contains(Admin.ReadOnlySetting, refusal.Message);
        });

        Assert.Equal((0, 1), (await Admin.CountFormerAsync(Database), await Admin.CountRegistersAsync(Database, "a")));
    }

    [Fact]
    public async Task A_table_that_cannot_grow_shows_in_the_status_although_small_writes_succeed()
    {
        var cluster = await StartOneAsync();
        await Admin.BreakGrowthAsync(Database);

        await FailAsync(cluster.Slots[0].Acceptor.AcceptAsync("new", B(1), "v"));
        var status = await StatusAsync(cluster);

        Assert.Null(status.Problem);
        Assert.Contains("no room", status.Warning);
    }

    [Fact]
    public async Task A_replica_that_answers_reads_and_cannot_write_is_not_well()
    {
        var cluster = await StartOneAsync();
        Assert.Null((await StatusAsync(cluster)).Problem);

        await WhileAsync(broken => Admin.BreakTestWriteAsync(Database, broken), async () =>
        {
            Assert.Contains("cannot write", (await ProblemAsync(cluster, "No space left on device")).Problem);
            Assert.IsType<AcceptorReply.Report>(await AskAsync(cluster.Slots[0].Acceptor, ReadCall("a")));
        });

        await Eventually.ReachedAsync(() => StatusAsync(cluster), static status => status.Serves);
    }
}

public sealed class SettingOnPostgres(PostgresServers servers) : SettingSuite(servers), IClassFixture<PostgresServers>;

public sealed class SettingOnMariaDb(MariaDbServers servers) : SettingSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class SettingOnMySql(MySqlServers84 servers) : SettingSuite(servers), IClassFixture<MySqlServers84>;

[Trait("Category", "Slow")]
public sealed class SettingOnMariaDbWithOldestDriver(MariaDbServersWithOldestDriver servers)
    : SettingSuite(servers), IClassFixture<MariaDbServersWithOldestDriver>;

[Trait("Category", "Slow")]
public sealed class SettingOnMySqlWithItsOwnDriver(MySqlServersWithTheirOwnDriver servers)
    : SettingSuite(servers), IClassFixture<MySqlServersWithTheirOwnDriver>;
