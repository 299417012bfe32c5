using CasPaxos.Orleans.Chaos;
using CasPaxos.Testing;
using static CasPaxos.Client.Tests.FailoverServers;

namespace CasPaxos.Client.Tests;

// The commands, silos and Orleans clients of the last release read the configuration that a rejoin has written.
public abstract partial class RejoinSuite
{
    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task The_last_release_works_during_and_after_a_rejoin()
    {
        var released = await Baseline.BuildCommandsAsync(Baseline.Releases.First().Commit);
        await using var cluster = await StartAsync(product);
        await using var scope = new TestScope();
        await cluster[1].PromoteAsync();
        using var interrupted = cluster.NewRejoiner(static (_, _) => throw new OperationCanceledException());
        await Assert.ThrowsAsync<OperationCanceledException>(() => RunAsync(interrupted));
        var silo = scope.AddSilo(new LoggedProcess(
            scope.PathOf("silo.log"),
            [
                "dotnet", PathOf("silo", "caspaxos-silo.dll"), "run", "--Silo:Clustering=CasPaxos",
                $"--Silo:SiloPort={scope.NextPort()}", $"--Silo:GatewayPort={scope.NextPort()}",
                $"--Silo:HttpUrl=http://127.0.0.1:{scope.NextPort()}", "--Silo:DrainTime=00:00:00",
                .. Enumerable.Range(0, 3).Select(i => $"--CasPaxos:Slots:{i}:ConnectionString={cluster.AddressOf(i)}"),
            ]));
        string[] asClient =
        [
            "--cluster-id", "caspaxos", "--service-id", "caspaxos",
            .. Enumerable.Range(0, 3).SelectMany(slot => new[] { "--clustering-database", cluster.AddressOf(slot) }),
        ];
        silo.Start();

        await SucceedAsync(cluster.Direct, "put", "during", "v");
        await SucceedAsync(asClient, "put", "during", "w");
        Assert.Equal(0, await cluster[1].CountRegistersAsync(Database, "during"));
        using var rejoiner = cluster.NewRejoiner();
        await RunAsync(rejoiner);
        await cluster[0].Server.KillAsync();

        await SucceedAsync(asClient, "put", "after", "v");
        await SucceedAsync(cluster.Direct, "get", "after");
        await SucceedAsync(cluster.Direct, "cluster", "history");
        Assert.Equal("w", await cluster.GetAsync("during"));

        string PathOf(string project, string file) =>
            Path.Combine(ReleaseBuild.OutputOf(Path.Combine(released, project)), file);

        Task SucceedAsync(string[] way, params string[] arguments) => Eventually.ReachedAsync(
            () => Processes.TryRunAsync(
                Processes.Command("dotnet", [PathOf("client", "caspaxos-cli.dll"), .. arguments, .. way])),
            result =>
            {
                Assert.True(silo.Id is not null, silo.ReadLog());
                return result.Succeeded;
            });
    }
}
