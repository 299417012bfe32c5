using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>What the commands say about a server whose ordinary restarts would stop its replica.</summary>
public sealed class HostingCheckTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_init_warns_of_Patroni_and_the_production_check_has_a_note()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync(new()
        {
            InMemory = true,
            Arguments = ["--cluster_name=a", "--hot_standby=on", "--wal_log_hints=on", "--track_commit_timestamp=off"],
        });
        string[] direct = ["--direct", server.ConnectionString(), "--timeout", "60"];

        var init = await Cli.RunAsync(["init", .. direct]);
        var check = await Cli.RunAsync(["check", "production", .. direct]);

        Assert.Equal(0, init.ExitCode);
        Assert.Matches("Warning: Replica 0 at .*Patroni", init.Text);
        Assert.Matches("Note: Replica 0: .*Patroni", check.Text);
    }
}
