using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// Three real nodes for the pages of operators. Before a command runs, the drill causes the failure that it is for.
/// </summary>
internal sealed class Drill(SiloProcessCluster silos, PostgresServer? server) : IDrill
{
    public const string Token = "a-token-of-operators-in-a-drill-only";

    private const int Registers = 10_000;

    private readonly TestScope _scope = new();
    private SiloProcess? _new;

    public SiloProcessCluster Silos => silos;

    /// <summary>The empty node for the latest restore.</summary>
    public Uri NewNode { get; private set; } = null!;

    public static async Task<Drill> StartAsync(bool withDatabases)
    {
        var server = withDatabases ? await PostgresServer.StartAsync(new() { InMemory = true }) : null;
        var settings = new Dictionary<string, string>
        {
            ["CasPaxos:Access:0:Name"] = "operator",
            ["CasPaxos:Access:0:Token"] = Token,
            ["CasPaxos:Access:0:Rights"] = "Admin",
        };
        if (server is not null)
        {
            settings["CasPaxos:Cluster:Nodes:3"] = await server.CreateDatabaseAsync("lost");
            await server.CreateDatabaseAsync("db3");
            await server.CreateDatabaseAsync("db4");
        }

        var drill = new Drill(await SiloProcessCluster.StartNodesAsync(new() { Settings = settings }), server);
        drill._scope.AddSilo(drill.Silos);
        if (server is not null)
        {
            drill._scope.AddServer(server);
        }

        await drill.PutAsync(["basket/ada"], "apples");
        return drill;
    }

    public string Database(string name) => server!.ConnectionString(name);

    public Task PrepareAsync(CommandBlock block)
    {
        (string Part, Func<Task> Cause)[] causes =
        [
            ("--may-stop >/dev/null; do sleep 2", MissRegistersAsync),
            ("--with http://db1:7070", () => EmptyNodeAsync(1)),
            ("--with \"Host=db3", LoseDatabaseAsync),
            ("move-to embedded", () => EmptyNodeAsync(2)),
            ("caspaxos backup /", () => PutManyAsync()),
            ("--overwrite --dry-run", () => PutAsync(["basket/ada"], "a mistake")),
            ("caspaxos restore", StartNewAsync),
        ];
        return causes.FirstOrDefault(one => block.Text.Contains(one.Part, StringComparison.Ordinal)).Cause?.Invoke()
            ?? Task.CompletedTask;
    }

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    private async Task MissRegistersAsync()
    {
        await silos.Silos[2].KillAsync();
        await PutManyAsync();
        await silos.Silos[2].RestartAsync();
    }

    private async Task EmptyNodeAsync(int silo)
    {
        await silos.LoseAsync(silo);
        await silos.StartNodeAsync(silo);
    }

    private async Task LoseDatabaseAsync()
    {
        await silos.ChangeMembersAsync($"move-to postgres --slot 2 --with {Database("lost")} --rate 100000");
        await server!.ExecuteAsync("DROP DATABASE lost WITH (FORCE)");
    }

    private async Task StartNewAsync()
    {
        await (_new?.DisposeAsync() ?? ValueTask.CompletedTask);
        NewNode = new Uri($"http://127.0.0.1:{_scope.NextPort()}");
        var settings = SiloProcessCluster.CommonSettings(0, _scope)
            .Concat(TestNodes.SettingsOf([NewNode], node: 0, _scope.PathOf($"{NewNode.Port}")));
        _new = _scope.AddSilo(SiloProcess.Start(settings.ToDictionary(), _scope.PathOf($"{NewNode.Port}.log")));
    }

    private Task PutManyAsync() => PutAsync(Enumerable.Range(0, Registers).Select(i => $"order/{i}"), "an order");

    private async Task PutAsync(IEnumerable<string> keys, string value)
    {
        using var cluster = await TestNodes.OpenAsync(silos.Nodes);
        var client = new RegisterClient(
            cluster.Configuration, cluster.Acceptors, options: new() { Timeout = TimeSpan.FromMinutes(2) });
        await Task.WhenAll(keys.Select(key => client.Register<string>(new RegisterKey(key)).WriteAsync(value)));
    }
}
