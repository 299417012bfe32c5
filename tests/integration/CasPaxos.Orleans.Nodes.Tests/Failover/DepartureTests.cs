using CasPaxos.Orleans.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;

namespace CasPaxos.Orleans.Nodes.Tests.Failover;

/// <summary>Rule F10.</summary>
[Trait("Category", "Slow")]
public sealed class DepartureTests
{
    [Theory]
    [InlineData(GrainDirectoryKind.Orleans)]
    [InlineData(GrainDirectoryKind.Registers)]
    public async Task No_call_fails_while_a_silo_stops(GrainDirectoryKind directory)
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        cluster.Configure = silo => silo
            .Configure<CasPaxosClusterOptions>(options => options.GrainDirectory = directory)
            .AddIncomingGrainCallFilter(static async call =>
            {
                // Some forwarded calls are then still running when the silo would end.
                await Task.Delay(call is { Grain: INoteGrain, MethodName: nameof(INoteGrain.ReadAsync) } ? 500 : 0);
                await call.Invoke();
            });
        await cluster.StartAsync(0, 1);
        var notes = Enumerable.Range(0, 300).Select(key => cluster[0].Client.GetGrain<INoteGrain>($"{key}")).ToList();
        var leaving = cluster[1].GetRequiredService<ILocalSiloDetails>().SiloAddress;
        await Task.Delay(TimeSpan.FromSeconds(1)); // The manifests arrive.
        RequestContext.Set(IPlacementDirector.PlacementHintKey, leaving);
        await Task.WhenAll(notes.Select(static note => note.WriteAsync("kept")));
        RequestContext.Clear();

        List<Task<string>> reads = [];
        var stop = cluster.StopAsync(1);
        for (; !stop.IsCompleted; await Task.Delay(20))
        {
            reads.Add(notes[reads.Count % notes.Count].ReadAsync());
        }

        await stop;
        Assert.Equal(["kept"], (await Task.WhenAll(reads)).Distinct());
    }
}
