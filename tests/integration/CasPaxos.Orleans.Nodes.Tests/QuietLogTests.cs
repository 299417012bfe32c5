using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Operators alert on errors in the log, so routine work must cause none.</summary>
[Collection(ClusterTests.Collection)]
public sealed class QuietLogTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_first_start_a_rolling_restart_and_a_restart_of_all_silos_log_no_error()
    {
        List<string> errors = [];
        await using var cluster = await NodeCluster.StartAsync();
        await WriteAsync();

        foreach (var silo in (int[])[0, 1, 2])
        {
            await StopAsync(silo);
            cluster.Start(silo);
            await cluster.WaitUntilReadyAsync(silo);
        }

        await WriteAsync();
        await StopAsync(0, 1, 2);
        cluster.Start(0, 1, 2);
        await cluster.WaitUntilReadyAsync(0, 1, 2);
        await WriteAsync();
        await StopAsync(0, 1, 2);

        Assert.True(errors.Count == 0, string.Join('\n', errors));

        async Task StopAsync(params int[] silos)
        {
            await Task.WhenAll(silos.Select(silo => cluster.Silos[silo].StopAsync()));
            errors.AddRange(silos.SelectMany(silo => cluster.Silos[silo].ReadLog().Split('\n'))
                .Where(static line => line.Contains(" fail: ") || line.Contains(" crit: ")));
        }

        async Task WriteAsync()
        {
            using var client = await cluster.ConnectAsync(0, 1, 2);
            var grains = client.Services.GetRequiredService<IGrainFactory>();
            await Task.WhenAll(Enumerable.Range(0, 30).Select(key => grains.GetGrain<INoteGrain>($"{key}"))
                .Select(static note => note.WriteAsync("text")));
            await client.StopAsync();
        }
    }
}
