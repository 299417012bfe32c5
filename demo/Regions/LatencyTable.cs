using static CasPaxos.Demo.Story;

namespace CasPaxos.Demo;

/// <summary>Measures the writes of one region after the other, and prints their medians.</summary>
internal sealed class LatencyTable(Cashiers cashiers, EtcdPeers? etcd)
{
    private const int PerSecond = 50;

    private static readonly TimeSpan Alone = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Loaded = TimeSpan.FromSeconds(3);

    /// <param name="regions">Each with its round trip to the nearest other one. The first gets etcd's leader.</param>
    public async Task PrintAsync(IReadOnlyList<(string Name, int TripMs)> regions)
    {
        await (etcd?.LeadAsync(regions[0].Name) ?? Task.CompletedTask);
        await Task.WhenAll(regions.Select(region => WarmAsync(region.Name)));
        await Task.Delay(Loaded); // The compiler and the most distant replica are still at work.
        Note("The median call in ms, and in round trips to the nearest other region:");
        Note(Row("REGION", "TRIP", ["ALONE", $"{PerSecond} A SECOND", "NEW GRAIN", "ETCD ALONE", $"ETCD {PerSecond}"]));
        foreach (var (region, trip) in regions)
        {
            List<Calls> measured =
            [
                await new Calls(call => cashiers.SellAsync(region, call)).RepeatAsync(Alone),
                await new Calls(call => cashiers.SellAsync(region, call)).ArriveAsync(PerSecond, Task.Delay(Loaded)),
                await new Calls(_ => cashiers.OpenAsync(region)).RepeatAsync(Alone),
            ];
            if (etcd is not null)
            {
                measured.Add(await new Calls(call => etcd.PutAsync(region, call)).RepeatAsync(Alone));
                measured.Add(
                    await new Calls(call => etcd.PutAsync(region, call)).ArriveAsync(PerSecond, Task.Delay(Loaded)));
            }

            Note(Row(region, $"{trip}", measured.Select(one => $"{one.MedianMs:0.0} = {one.MedianMs / trip:0.00}")));
        }
    }

    private string Row(string region, string trip, IEnumerable<string> cells) =>
        $"{region,-8}{trip,4}{string.Concat(cells.Take(etcd is null ? 3 : 5).Select(static cell => $"{cell,16}"))}";

    /// <summary>Activates the tills, and lets .NET compile what a write runs.</summary>
    private Task WarmAsync(string region) => Task.WhenAll(Enumerable.Range(0, Cashiers.Tills).Select(async till =>
    {
        for (var sale = 0; sale < 10; sale++)
        {
            await cashiers.SellAsync(region, till);
        }
    }));
}
