using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Proposers;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>Others use the server too. They lock its tables, and need its connections.</summary>
public abstract class CrowdSuite(FailingServers servers) : FailureSuite(servers)
{
    private const string Password = "only-a-trial";

    private readonly string _login = NewName();

    [Fact]
    public async Task A_provider_waits_for_locked_tables_for_longer_than_for_a_silent_server()
    {
        var cluster = await StartOneAsync(new PostgresAcceptorOptions { ConnectTimeout = TimeSpan.FromMinutes(1) });
        var registers = new RegisterClient(cluster.Configuration, [cluster.Slots[0].Acceptor]);
        Task<Outcome> writing;

        await using (await Admin.LockTablesAsync(Database))
        {
            var put = RegisterClient.NewOperation(new Changes.Change.Put("v"u8.ToArray()));
            writing = registers.ExecuteAsync(new RegisterKey("b"), put, Deadline.PatientArgument);
            await Task.WhenAny(writing, Task.Delay(2 * Deadline.SilenceMax));

            Assert.False(writing.IsCompleted, writing.IsCompleted ? $"{await writing}" : "");
        }

        Assert.IsType<Outcome.Applied>(await writing);
    }

    [Fact]
    public async Task A_server_without_a_further_connection_serves_writes_and_health_checks_over_those_that_are_open()
    {
        var cluster = await OpenAsLoginAsync();
        await using var others = new TestScope();
        await Admin.UseUpConnectionsAsync(others, Database, _login, Password);

        for (var round = 1; round <= 10; round++)
        {
            var writes = Task.WhenAll(
                Enumerable.Range(0, 4).Select(i => cluster.Slots[0].Acceptor.AcceptAsync($"k{i}", B(round), "v")));

            Assert.Null((await StatusAsync(cluster)).Problem);
            Assert.All(await writes, reply => AssertEqual(new AcceptorReply.Accepted(B(round)), reply));
        }
    }

    [Fact]
    public async Task A_process_that_has_no_connection_to_a_full_server_is_told_so()
    {
        (await OpenAsLoginAsync()).Dispose();
        var idle = await Scope.OpenAsync(WithDriver(Admin.ConnectionString(Database, _login, Password)));
        await Eventually.HoldsAsync(async () => await Admin.CountSessionsAsync(_login) == 0);
        await using var others = new TestScope();
        await Admin.UseUpConnectionsAsync(others, Database, _login, Password);

        var failure = await FailAsync(idle.Slots[0].Acceptor.ReadAsync("a"));

        Assert.Matches("Too many connections|connection slots", failure.Message);
        Assert.False(failure.MayHaveTakenEffect);
    }

    [Fact]
    [Trait("Category", "Timing")]
    public async Task The_connections_of_a_burst_are_closed_except_for_one()
    {
        var acceptor = (await OpenAsLoginAsync()).Slots[0].Acceptor;
        Task burst;
        await using (await Admin.LockAsync(Database, "a"))
        {
            burst = Task.WhenAll(Enumerable.Range(2, 4).Select(i => AskAsync(acceptor, AcceptCall("a", B(i), "v"))));
            await Eventually.ReachedAsync(() => Admin.CountSessionsAsync(_login), static count => count >= 4);
        }

        await burst;
        var watch = Stopwatch.StartNew();

        Assert.Equal(1, await Eventually.ReachedAsync(() => Admin.CountSessionsAsync(_login), count => count <= 1));
        Timing.RequireBelow(watch.Elapsed, TimeSpan.FromSeconds(30), "Closing the connections");
    }

    /// <summary>Returns a cluster of one replica, which has a connection of a login without special rights.</summary>
    private async Task<OpenedCluster> OpenAsLoginAsync()
    {
        (await StartOneAsync()).Dispose();
        await Admin.CreateLoginAsync(_login, Password);
        await Admin.SetSiloRightsAsync(_login, Database, granted: true);
        var cluster = await Scope.OpenAsync(WithDriver(Admin.ConnectionString(Database, _login, Password)));
        await HasAsync(cluster.Slots[0].Acceptor, 1, "v1");
        return cluster;
    }
}

[Trait("Category", "Slow")]
public sealed class CrowdOnPostgres(PostgresServers servers) : CrowdSuite(servers), IClassFixture<PostgresServers>;

[Trait("Category", "Slow")]
public sealed class CrowdOnMariaDb(MariaDbServers servers) : CrowdSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class CrowdOnMySql(MySqlServers84 servers) : CrowdSuite(servers), IClassFixture<MySqlServers84>;

[Trait("Category", "Slow")]
public sealed class CrowdOnMySqlWithItsOwnDriver(MySqlServersWithTheirOwnDriver servers)
    : CrowdSuite(servers), IClassFixture<MySqlServersWithTheirOwnDriver>;
