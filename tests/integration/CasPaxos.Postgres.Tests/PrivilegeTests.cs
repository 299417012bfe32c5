using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Npgsql;
using static CasPaxos.Postgres.Tests.TestAcceptor;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>With an application's password, registers can be changed only by the rules.</summary>
[Collection(SharedServer.Name)]
public sealed class PrivilegeTests(SharedServer shared)
{
    [Fact]
    public async Task A_member_of_both_roles_can_do_all_that_an_acceptor_is_asked()
    {
        await using var owner = await shared.NewAcceptorAsync();
        await using var cluster = await PostgresCluster.OpenAsync([await NewMemberAsync(owner)], Patient);
        var acceptor = cluster.Acceptors[0];

        var batches = new[]
        {
            await acceptor.AskAsync([PrepareCall("a", B(1)), AcceptCall("b", B(1), Tombstone)], default),
            await acceptor.AskAsync([PrepareCall("a", B(2)), AcceptCall("a", B(2), "v")], default),
            await acceptor.AskAsync([AcceptCall("a", B(3), "v")], default),
            await acceptor.AskAsync([ReadCall("a")], default),
            await acceptor.AskAsync([ReadCall("a"), ReadCall("b")], default),
            await acceptor.AskAsync([EraseCall("b", B(1), version: 6)], default),
        };
        var page = await acceptor.ScanAsync(new ScanRequest(1, "", null, 10), default);
        var status = Assert.Single(await cluster.StatusAsync());
        var next = cluster.Configuration.Readdress(0, "elsewhere");
        await acceptor.ConfigureAsync(next, default);

        Assert.All(batches.SelectMany(replies => replies), reply => Assert.IsNotType<AcceptorReply.Refused>(reply));
        Assert.IsType<AcceptorReply.Erased>(batches[^1][0]);
        Assert.Equal("a", Assert.Single(page.Rows).Key.Text);
        Assert.True(status.Serves);
        Assert.True(next.IsSameAs((await acceptor.ConfigureAsync(next, default))!));
        Assert.Equal((1L, B(1), 6L), (status.Epoch!.Value, status.Floor!.Value, status.VersionFloor!.Value));
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("SELECT * FROM caspaxos.register")]
    [InlineData("UPDATE caspaxos.register SET promised_counter = 0")]
    [InlineData("DELETE FROM caspaxos.register")]
    [InlineData("TRUNCATE caspaxos.register")]
    [InlineData("UPDATE caspaxos.identity SET epoch = 0")]
    [InlineData("INSERT INTO caspaxos.register VALUES (1, 1, gen_random_uuid(), gen_random_uuid(), 'k', 'v')")]
    [InlineData("DROP SCHEMA caspaxos CASCADE")]
    [InlineData("CREATE TABLE caspaxos.mine ()")]
    [InlineData("BEGIN; LOCK TABLE caspaxos.guard IN ROW SHARE MODE")]
    [InlineData("BEGIN; LOCK TABLE caspaxos.guard IN EXCLUSIVE MODE")]
    [InlineData("SELECT FROM caspaxos.guard FOR KEY SHARE")]
    [InlineData("SELECT * FROM caspaxos.admit(gen_random_uuid(), 'none')")]
    [InlineData("ALTER TABLE caspaxos.register DISABLE TRIGGER ALL")]
    [InlineData("ALTER FUNCTION caspaxos.describe() RENAME TO d")]
    public async Task A_member_of_both_roles_can_do_nothing_else(string statement)
    {
        await using var owner = await shared.NewAcceptorAsync();
        await using var source = NpgsqlDataSource.Create(await NewMemberAsync(owner));
        await using var command = source.CreateCommand(statement);

        var refusal = await Assert.ThrowsAsync<PostgresException>(() => command.ExecuteNonQueryAsync());

        Assert.Equal(PostgresErrorCodes.InsufficientPrivilege, refusal.SqlState);
    }

    [Fact]
    public async Task A_sweep_without_the_erasers_role_says_what_is_missing_and_the_slot_stays_well()
    {
        await using var owner = await shared.NewAcceptorAsync();
        var login = await shared.NewLoginAsync(owner, "sweeper", "caspaxos_acceptor");
        await using var cluster = await PostgresCluster.OpenAsync([login], Patient);
        var client = new RegisterClient(cluster.Configuration, cluster.Acceptors, options: PatientOptions.Client);
        foreach (var key in new[] { "a", "b", "c" })
        {
            await DoAsync(client, key, new Change.Put(Bytes("v")));
            await DoAsync(client, key, new Change.Delete(null));
        }

        var denied = await client.EraseDeletedAsync("", TimeSpan.Zero);
        await DoAsync(client, "d", new Change.Put(Bytes("v")));
        await owner.ExecuteAsync("GRANT caspaxos_eraser TO sweeper");
        var allowed = await client.EraseDeletedAsync("", TimeSpan.Zero);

        Assert.Contains("GRANT caspaxos_eraser", denied.Denied, StringComparison.Ordinal);
        Assert.Equal((0L, 3L), (denied.Erased, denied.Incomplete));
        Assert.Equal(new ErasureCounts(Erased: 3, 0, 0), allowed);
    }

    private static async Task DoAsync(RegisterClient client, string key, Change change) =>
        Assert.IsType<Outcome.Applied>(await client.ExecuteAsync(
            new RegisterKey(key), new Operation(new OperationId(Guid.NewGuid()), change), TimeSpan.FromMinutes(1)));

    [Fact]
    public async Task Who_is_no_member_cannot_read_a_register()
    {
        await using var owner = await shared.NewAcceptorAsync();
        var stranger = await shared.NewLoginAsync(owner, "stranger");
        await using var acceptor = new PostgresAcceptor(stranger, owner.Acceptor.Identity, Patient);

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => acceptor.AskAsync([ReadCall("a")], default));

        Assert.False(failure.MayHaveTakenEffect);
        Assert.Contains("permission denied for schema", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("BEGIN ISOLATION LEVEL REPEATABLE READ", "transaction_isolation")]
    [InlineData("BEGIN ISOLATION LEVEL SERIALIZABLE", "transaction_isolation")]
    [InlineData("BEGIN; SET LOCAL synchronous_commit = off", "synchronous_commit")]
    public async Task A_session_that_could_miss_or_lose_a_commit_is_refused(string begin, string setting)
    {
        await using var owner = await shared.NewAcceptorAsync();
        await owner.AcceptAsync("a", B(1), "v"); // Otherwise accept_one and read_one leave the work to write and read.
        await using var source = NpgsqlDataSource.Create(await NewMemberAsync(owner));
        var incarnation = owner.Acceptor.Identity.Incarnation;
        string[] calls =
        [
            $"caspaxos.read('{incarnation}', 1, ARRAY['a'::bytea])",
            $"caspaxos.write('{incarnation}', 1, '{{a}}', '{{1}}', ARRAY['{P1.Value}'::uuid], '{{v}}', '{{0}}', "
                + $"ARRAY['{P1.Value}'::uuid])",
            $"caspaxos.accept_many('{incarnation}', 1, '{{a}}', '{{5}}', '{{{P1.Value}}}', '{{w}}')",
            $"caspaxos.read_one('{incarnation}', 1, 'a')",
            $"caspaxos.accept_one('{incarnation}', 1, 'a', 2, '{P1.Value}', 'w', 0, '{P1.Value}')",
            $"caspaxos.erase('{incarnation}', 1, '{{a}}', '{{1}}', ARRAY['{P1.Value}'::uuid], '{{1}}')",
            $"caspaxos.scan('{incarnation}', 1, '', NULL, NULL, 1, NULL)",
            $"caspaxos.adopt('{incarnation}', 1, '{{}}', true)",
        ];

        foreach (var call in calls)
        {
            await using var connection = await source.OpenConnectionAsync();
            await using var command = new NpgsqlCommand($"{begin}; SELECT * FROM {call}", connection);
            var refusal = await Assert.ThrowsAsync<PostgresException>(() => command.ExecuteNonQueryAsync());
            Assert.Equal("CP002", refusal.SqlState);
            Assert.Contains(setting, refusal.MessageText, StringComparison.Ordinal);
        }
    }

    private Task<string> NewMemberAsync(TestAcceptor owner) =>
        shared.NewLoginAsync(owner, "application", "caspaxos_acceptor", "caspaxos_eraser");
}
