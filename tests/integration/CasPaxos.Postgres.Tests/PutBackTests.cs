using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Npgsql;
using static CasPaxos.Postgres.Tests.TestAcceptor;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>
/// The functions check in each statement that the server was admitted (trap T-A12). CasPaxos.AdoNet.Tests restores the
/// databases of every store.
/// </summary>
[Trait("Category", "Slow")]
public sealed class PutBackTests : IAsyncLifetime
{
    private PostgresTestCluster? _cluster;

    private IReadOnlyList<PostgresServer> Servers => _cluster!.Servers;

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _cluster = await PostgresTestCluster.StartAsync(
                acceptors: Patient, server: new PostgresServerOptions { InMemory = true });
        }
    }

    public async ValueTask DisposeAsync() => await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);

    [Fact]
    public async Task A_statement_that_reaches_another_server_than_the_admitted_one_is_refused()
    {
        SkipWithoutPostgres();
        await AcceptAsync(B(1), "v", 0, 1, 2);
        var me = _cluster!.Cluster.Configuration.Incarnations[0];
        string[] statements =
        [
            $"accept_one('{me}', 1, 'a', 5, '{P1.Value}', 'w', 0, '{P1.Value}')",
            $"accept_many('{me}', 1, '{{a}}', '{{5}}', '{{{P1.Value}}}', '{{w}}')",
            $"read_one('{me}', 1, 'a')",
            $"read('{me}', 1, ARRAY['a'::bytea])",
            $"scan('{me}', 1, '', NULL, NULL, 1, NULL)",
            $"erase('{me}', 1, ARRAY['a'::bytea], '{{1}}', ARRAY['{P1.Value}'::uuid], '{{1}}')",
            $"adopt('{me}', 1, '{{}}', true)",
        ];

        // A proxy that pools connections keeps those of its clients, but its new connections may lead to another
        // server.
        await Servers[0].RestartAsync();
        foreach (var statement in statements)
        {
            var refusal = await Assert.ThrowsAsync<PostgresException>(
                () => Servers[0].ExecuteAsync($"SELECT * FROM caspaxos.{statement}"));
            Assert.Equal("CP005", refusal.SqlState);
        }

        await AskAsync(0, ReadCall("a"));
        await Servers[0].ExecuteAsync($"SELECT * FROM caspaxos.{statements[0]}");
    }

    [Fact]
    public async Task A_connection_that_finds_itself_at_another_server_has_no_effect_and_is_made_anew()
    {
        SkipWithoutPostgres();
        await AcceptAsync(B(1), "v", 0, 1, 2);
        await Servers[0].ExecuteAsync("UPDATE caspaxos.identity SET opened = opened - interval '1 second'");

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => _cluster!.Cluster.Acceptors[0].AskAsync([AcceptCall("a", B(2), "w")], default));
        Assert.False(failure.MayHaveTakenEffect);

        AssertEqual(new AcceptorReply.Report(B(1), Bytes("v")), await AskAsync(0, ReadCall("a")));
    }

    [Fact]
    public async Task A_process_that_ends_at_once_leaves_its_mark()
    {
        SkipWithoutPostgres();
        await AcceptAsync(B(1), "v", 0, 1, 2);
        var before = await MarkAsync(0);
        await using (var other = await PostgresCluster.OpenAsync(
            _cluster!.ConnectionStrings, Patient with { ConnectionsMax = 2 }))
        {
            await other.Acceptors[0].AskAsync([AcceptCall("a", B(2), "w")], default);
        }

        Assert.True(await MarkAsync(0) > before);
    }

    private static void SkipWithoutPostgres() =>
        Skip.For(PostgresBinaries.SkipReason);

    private async Task AcceptAsync(Ballot ballot, string value, params int[] slots)
    {
        foreach (var slot in slots)
        {
            var reply = await AskAsync(slot, AcceptCall("a", ballot, value));
            AssertEqual(new AcceptorReply.Accepted(ballot), reply);
        }
    }

    /// <summary>Sends a request until the slot answers.</summary>
    private async Task<AcceptorReply> AskAsync(int slot, AcceptorCall call)
    {
        AcceptorReply? reply = null;
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                reply = Assert.Single(await _cluster!.Cluster.Acceptors[slot].AskAsync([call], default));
                return true;
            }
            catch (AcceptorUnavailableException)
            {
                return false;
            }
        });
        return reply!;
    }

    private async Task<long> MarkAsync(int slot) => (long)(await Servers[slot].ExecuteAsync(
        "SELECT mark FROM caspaxos.opening WHERE started = pg_postmaster_start_time()"))!;
}
