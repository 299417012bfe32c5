using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>A salvage from MariaDB. <see cref="RefillSuite"/> has the failovers of every product.</summary>
[Trait("Category", "Slow")]
public sealed class AdoNetReplicaTests : IDisposable
{
    private readonly TestScope _scope = new();
    private readonly List<MariaDbServer> _servers = [];
    private readonly List<string> _replicas = [];

    public void Dispose() => _scope.Dispose();

    [Fact]
    public async Task One_surviving_database_is_salvaged_into_a_new_cluster_and_no_password_is_shown()
    {
        await StartAsync();
        await SucceedAsync("verify", "--repair");
        await _servers[1].KillAsync();
        await _servers[2].KillAsync();
        var file = _scope.PathOf("salvaged.jsonl.gz");

        Assert.Equal(0, (await Cli.RunAsync(["salvage", "--from", _replicas[0], file])).ExitCode);
        _replicas.Clear();
        _replicas.Add(await _servers[0].CreateReplicaAsync("next"));
        await SucceedAsync("restore", file, "--init", "--accept-loss");

        Assert.Equal("value", (await SucceedAsync("get", "kept")).Line);
        Assert.Contains("password=***", (await SucceedAsync("context")).Text);
    }

    private async Task StartAsync()
    {
        Skip.For(MariaDbServer.SkipReason);
        while (_servers.Count < 3)
        {
            _servers.Add(_scope.AddServer(await MariaDbServer.StartAsync()));
            _replicas.Add(await _servers[^1].CreateReplicaAsync("shop"));
        }

        await SucceedAsync("init");
        await SucceedAsync("put", "kept", "value");
    }

    private Task<CliResult> RunAsync(params string[] arguments) =>
        Cli.RunAsync([.. arguments, "--direct", string.Join('|', _replicas), "--timeout", "60"]);

    private async Task<CliResult> SucceedAsync(params string[] arguments)
    {
        var result = await RunAsync(arguments);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result;
    }
}
