using CasPaxos.Acceptors;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>The test servers work as the tests of failures need them.</summary>
[Trait("Category", "Slow")]
public sealed class HarnessTests
{
    [Fact]
    public async Task A_cluster_starts_serves_and_leaves_no_folder_behind()
    {
        Skip.For(PostgresBinaries.SkipReason);
        string[] folders;

        await using (var cluster = await PostgresTestCluster.StartAsync(server: new() { InMemory = true }))
        {
            folders = [.. cluster.Servers.Select(server => server.DataFolder)];
            var replies = await Task.WhenAll(cluster.Cluster.Acceptors.Select(acceptor => acceptor.AskAsync(
                [AcceptCall("a", B(1), "v")], default)));

            Assert.Empty(cluster.Cluster.Warnings);
            Assert.All(replies, reply => Assert.IsType<AcceptorReply.Accepted>(Assert.Single(reply)));
            Assert.All(folders, folder => Assert.True(Directory.Exists(folder)));
        }

        Assert.All(folders, folder => Assert.False(Directory.Exists(Path.GetDirectoryName(folder))));
    }

    [Theory]
    [InlineData("stopped")]
    [InlineData("killed")]
    [InlineData("paused")]
    public async Task A_server_that_is_down_leaves_no_folder_behind_either(string state)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var server = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        await (state switch
        {
            "stopped" => server.StopAsync(),
            "killed" => server.KillAsync(),
            _ => server.PauseAsync(),
        });

        await server.DisposeAsync();
        await server.DisposeAsync();

        Assert.False(Directory.Exists(Path.GetDirectoryName(server.DataFolder)));
        await Assert.ThrowsAsync<ObjectDisposedException>(server.RestartAsync);
    }
}
