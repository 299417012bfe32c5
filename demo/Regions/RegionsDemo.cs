using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using static CasPaxos.Demo.Story;

namespace CasPaxos.Demo;

/// <summary>
/// Shows the shop in three regions, each with a node, a plain silo and a client. It measures the writes of each region,
/// cuts one region off under load, and brings it back.
/// </summary>
internal sealed class RegionsDemo(MachineRoom room, ShopOperator shop, HttpClient http, TestScope scope)
{
    private const string West = "west";
    private const string Middle = "middle";
    private const string East = "east";

    private static readonly string[] Regions = [West, Middle, East];
    private static readonly (string, string)[] Pairs = [(West, Middle), (West, East), (Middle, East)];

    private readonly Cashiers _cashiers = new(room, http);
    private readonly Dictionary<(string Region, int Place), SiloProcess> _running = [];
    private Cable[] _cables = [];
    private EtcdPeers? _etcd;

    public static Task<bool> RunAsync() => Story.RunAsync("--regions", Regions, Regions, async silos =>
    {
        await using var scope = new TestScope();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var demo = new RegionsDemo(silos.Room, silos.Operator, http, scope);
        await demo.SetUpAsync();
        await demo.MeasureAsync(22, 169, 189);
        await demo.OperateAsync();
        await demo.LoseRegionAsync();

        // Silos remember their shortest round trips, so the distances may only shrink.
        await demo.MeasureAsync(20, 35, 50);
        await demo.MeasureAsync(1, 1, 1);
        Note(await demo._cashiers.CheckAsync(West));
        return "no call has failed in the other regions, and nothing acknowledged is lost";
    });

    private async Task SetUpAsync()
    {
        _cables = await Task.WhenAll(Pairs.Select(pair => Cable.LayAsync(room, pair.Item1, pair.Item2)));
        SetTrips([22, 169, 189]);
        Step($"Starting a node, a plain silo and a client in each of {string.Join(", ", Regions)}");
        Start(Regions, 1);
        await Task.WhenAll(Regions.Select(region =>
            _running[(region, 1)].WaitUntilListeningAsync(new Uri(ShopOperator.UrlOf($"{room.AddressOf(region)}")))));
        await shop.InitializeAsync(West, Regions);
        Start(Regions, 2);
        await WaitUntilHealthyAsync();
        Start(Regions, 0);
        await WaitUntilHealthyAsync();
        _etcd = EtcdPeers.TryStart(room, http, Regions, scope);
        Note(_etcd is null ? "With etcd on the PATH, it is measured too" : $"etcd runs too, with its leader in {West}");
    }

    private async Task MeasureAsync(params int[] trips)
    {
        SetTrips(trips);
        var named = Pairs.Zip(trips, static (pair, trip) => $"{pair.Item1}-{pair.Item2} {trip} ms");
        Step($"Round trips: {string.Join(", ", named)}");
        _cashiers.Series = $"{trips[0]}";
        await new LatencyTable(_cashiers, _etcd).PrintAsync(
            [.. Regions.Select(region => (region, CablesOf(region).Min(static cable => cable.TripMs)))]);
    }

    private async Task OperateAsync()
    {
        Step($"An operator in {East} checks the cluster, and takes a backup under load");

        // The limits of this check do not allow for nine processes on one computer, so its verdict does not count.
        var machine = shop.BeginCommand(
            East, East, $"check perf --regions --seconds 2 --peer {West}:8080 --peer {Middle}:8080");
        await machine.WaitForExitAsync();
        Quote(machine.ReadLog());
        var cluster = shop.BeginClientCommand(East, "check production");
        await cluster.WaitForExitAsync();
        Quote(cluster.ReadLog().Split('\n')
            .FirstOrDefault(static line => line.StartsWith("regions", StringComparison.Ordinal)) ?? cluster.ReadLog());

        var backup = shop.CommandAsync(East, East, $"backup {MachineRoom.Disk}/shop.jsonl.gz --one-moment");
        var loads = await Task.WhenAll(Regions.Select(region => SellAsync(region, until: backup)));
        await backup;
        Report("Meanwhile", loads, mayFail: null);
    }

    private async Task LoseRegionAsync()
    {
        var over = new TaskCompletionSource();
        var loads = Task.WhenAll(Regions.Select(region => SellAsync(region, over.Task)));
        var puts = Task.WhenAll(Regions.Skip(1).Where(_ => _etcd is not null)
            .Select(region => new Calls(call => _etcd!.PutAsync(region, call)).ArriveAsync(10, over.Task)));
        await Task.Delay(TimeSpan.FromSeconds(2));

        Step($"{West} is cut off under load");
        _cashiers.Lost = West;
        CablesOf(West).ForEach(static cable => cable.IsCut = true);
        var outage = Stopwatch.StartNew();
        await _cashiers.WaitForTakeOverAsync(West, Middle);
        Step($"After {outage.Elapsed.TotalSeconds:0} s, the grains of {West} answer in {Middle}");
        Note(await _cashiers.CheckAsync(Middle));

        Step($"{West} is connected again");
        CablesOf(West).ForEach(static cable => cable.IsCut = false);
        await Task.WhenAll(((int[])[1, 2]).Select(place => _running[(West, place)].WaitForExitAsync()));
        Step($"The silos of {West} have learnt of their eviction, and have exited. They are started again");
        Start([West], 1);
        Start([West], 2);
        await WaitUntilHealthyAsync();
        await Task.Delay(TimeSpan.FromSeconds(15)); // The client returns to the gateways of its region.
        over.SetResult();

        Report("The shop", await loads, mayFail: West);
        Array.ForEach([.. Regions.Skip(1).Zip(await puts)], static one => Note($"etcd in {one.First}: {one.Second}"));
        _cashiers.Lost = null;
    }

    /// <summary>Every fifth call activates a new grain.</summary>
    private Task<Calls> SellAsync(string region, Task until) =>
        new Calls(call => call % 5 == 0 ? _cashiers.OpenAsync(region) : _cashiers.SellAsync(region, call))
            .ArriveAsync(perSecond: 10, until);

    private static void Report(string title, Calls[] loads, string? mayFail)
    {
        Array.ForEach([.. Regions.Zip(loads)], one => Note($"{title} in {one.First}: {one.Second}"));
        if (Regions.Zip(loads).FirstOrDefault(one => one.First != mayFail && one.Second.Failed > 0).First is { } hurt)
        {
            throw new InvalidOperationException($"Calls have failed in {hurt}.");
        }
    }

    private void SetTrips(int[] trips) =>
        Array.ForEach([.. _cables.Zip(trips)], static one => one.First.TripMs = one.Second);

    private List<Cable> CablesOf(string region) =>
        [.. _cables.Where((_, place) => Pairs[place].Item1 == region || Pairs[place].Item2 == region)];

    private void Start(string[] regions, int place) =>
        Array.ForEach(regions, region => _running[(region, place)] = shop.StartInRegion(region, Regions, place));

    private async Task WaitUntilHealthyAsync() => await Task.WhenAll(_running.Select(one => Eventually.ReachedAsync(
        async () =>
        {
            try
            {
                var (region, place) = one.Key;
                return one.Value.Id is null
                    ? throw new InvalidOperationException($"A process of the shop in {region} has ended.")
                    : await http.GetStringAsync(
                        new Uri($"http://{room.AddressOf(region)}:{Customers.Port + place}/health/ready"));
            }
            catch (HttpRequestException failure)
            {
                await Task.Delay(TimeSpan.FromSeconds(0.5));
                return failure.Message;
            }
        },
        static health => health == "Healthy")));
}
