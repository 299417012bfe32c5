using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using static CasPaxos.Postgres.Tests.TestAcceptor;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>A server that could lose confirmed changes is refused. The error names the setting.</summary>
[Trait("Category", "Slow")]
public sealed class SettingsTests
{
    [Theory]
    [InlineData("fsync")]
    [InlineData("full_page_writes")]
    public async Task A_server_that_does_not_flush_is_refused_by_init_and_by_acceptors(string setting)
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        await using var acceptor = await TestAcceptor.CreateAsync(server.ConnectionString());
        await acceptor.AcceptAsync("a", B(1), "v");
        var fresh = await server.CreateDatabaseAsync("fresh");

        await server.ExecuteAsync($"ALTER SYSTEM SET {setting} = off");
        await server.RestartAsync();
        var init = await Assert.ThrowsAsync<PostgresClusterException>(() => PostgresCluster.InitializeAsync([fresh]));

        // This acceptor has its own connections. On a shared one, it would first find that the connection is lost.
        var alone = Patient with { AnswerGrace = TimeSpan.FromSeconds(1) };
        await using var other = new PostgresAcceptor(acceptor.ConnectionString, acceptor.Acceptor.Identity, alone);
        var ask = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => other.AskAsync([ReadCall("a")], default));
        var status = await other.StatusAsync(default);

        Assert.Contains($"set {setting} = on", init.Message, StringComparison.Ordinal);
        Assert.Contains($"set {setting} = on", ask.Message, StringComparison.Ordinal);
        Assert.Contains($"set {setting} = on", status.Problem, StringComparison.Ordinal);
        Assert.False(ask.MayHaveTakenEffect);
    }

    [Fact]
    public async Task Servers_and_users_with_unsafe_defaults_are_used_safely()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync(new PostgresServerOptions
        {
            InMemory = true,
            Settings = new Dictionary<string, string>
            {
                ["synchronous_commit"] = "off",
                ["default_transaction_isolation"] = "serializable",
            },
        });

        var unsafeString = server.ConnectionString() + ";Options=-c synchronous_commit=off";
        await using var acceptor = await TestAcceptor.CreateAsync(unsafeString);
        var reply = await acceptor.AcceptAsync("a", B(1), "v");

        AssertEqual(new AcceptorReply.Accepted(B(1)), reply);
    }
}
