using System.Diagnostics;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Chaos.Application;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>A node and a plain silo in each zone. It knows which of them may be evicted, and which were.</summary>
/// <param name="sky">Their machines.</param>
/// <param name="pauseLimit">In seconds; null for the default.</param>
internal sealed partial class WeatherSilos(Sky sky, int? pauseLimit)
{
    public const int Nodes = Sky.Zones;
    public const int Count = 2 * Nodes;
    public const int SiloPort = 11111;

    private readonly HashSet<string> _judged = [];

    /// <summary>The places at which one eviction is in order.</summary>
    private readonly List<int> _excused = [];

    public TimeSpan PauseLimit { get; } = TimeSpan.FromSeconds(pauseLimit ?? 15);

    public bool HasRaisedLimit => pauseLimit > 15;

    public int[] Places { get; } = [.. Enumerable.Range(0, Count)];

    public SiloProcessCluster Cluster { get; } = new(new()
    {
        Silos = Count,
        Disks = DiskKind.Small,
        Program = ApplicationCluster.Present,
        NodeAddressOf = static node => new($"http://{Sky.NameOf(node)}:7070"),
        Settings = ApplicationCluster.SettingsFor([Features.States], isHurried: false, network: null),
        SettingsOf = static silo => new Dictionary<string, string>
        {
            ["Silo:SiloPort"] = $"{SiloPort}",
            ["Silo:GatewayPort"] = "30000",
            ["CasPaxos:Cluster:Zone"] = ZoneClients.ZoneOf(silo % Sky.Zones),
        },
    });

    public SiloProcess this[int silo] => Cluster.Silos[silo];

    public async Task StartAllAsync()
    {
        await Cluster.PrepareAsync();
        if (pauseLimit is not null)
        {
            Cluster.Set("CasPaxos:Cluster:PauseLimit", $"{PauseLimit}");
        }

        await Task.WhenAll(StartAsync([.. Enumerable.Range(0, Count)]), Cluster.InitializeAsync());
    }

    /// <summary>Starts silos at their places, and waits until they have joined.</summary>
    public Task StartAsync(params int[] silos) => Task.WhenAll(silos.Select(silo =>
    {
        sky.Place(this[silo], Places[silo]);
        return this[silo].RestartAsync();
    }));

    /// <summary>Kills silos, whose evictions are then in order.</summary>
    public Task KillAsync(params int[] silos)
    {
        Excuse(silos);
        return Task.WhenAll(silos.Select(silo => this[silo].KillAsync()));
    }

    public void Excuse(int[] silos) => _excused.AddRange(silos.Select(silo => Places[silo]));

    /// <summary>Waits until all that are excused are evicted, and returns the time that this has taken.</summary>
    public async Task<TimeSpan> WaitForEvictionsAsync(TimeSpan limit)
    {
        var clock = Stopwatch.StartNew();
        for (Judge(); _excused.Count > 0; Judge())
        {
            Expect.That(clock.Elapsed < limit, $"A dead silo has stayed for {limit.TotalSeconds} s.");
            await Task.Delay(200);
        }

        return clock.Elapsed;
    }

    /// <summary>Waits for the eviction of any of some silos, and returns those that are evicted in time.</summary>
    public async Task<int[]> WaitForOneAsync(int[] silos, TimeSpan limit)
    {
        Excuse(silos);
        List<int> evicted = [];
        for (var clock = Stopwatch.StartNew(); evicted is [] && clock.Elapsed < limit; evicted = Judge())
        {
            await Task.Delay(200);
        }

        _excused.Clear();
        return Array.FindAll(silos, silo => evicted.Contains(Places[silo]));
    }

    /// <summary>Judges the evictions since the last call, and starts the evicted silos again.</summary>
    public async Task SettleAsync()
    {
        var evicted = Judge();
        _excused.Clear();
        int[] ending = [.. Enumerable.Range(0, Count).Where(silo => evicted.Contains(Places[silo]))];
        await Task.WhenAll(ending.Select(silo => this[silo].WaitForExitAsync()));
        await StartAsync(ending);
        var ended = Cluster.Silos.ToList().FindIndex(static process => process.Id is null);
        Expect.That(ended < 0, $"Silo {ended} has ended by itself.");
    }

    [GeneratedRegex(@"\((?<silo>S(?<address>[0-9.]+):[0-9:]+)\) is evicted\. (?<evidence>.*)\n")]
    private static partial Regex Evictions();

    /// <summary>Returns the places of the new evictions.</summary>
    private List<int> Judge()
    {
        List<int> places = [];
        var logs = string.Concat(Cluster.Silos.Select(static process => process.ReadLog()));
        foreach (var found in Evictions().Matches(logs).Where(found => _judged.Add(found.Groups["silo"].Value)))
        {
            var place = Enumerable.Range(0, Sky.Places)
                .Single(one => $"{sky.AddressOf(one)}" == found.Groups["address"].Value);
            Report.Line($"  The silo on machine {place} is evicted. {found.Groups["evidence"]}");
            Expect.That(_excused.Remove(place), $"The silo on machine {place} was not away for the pause limit.");
            places.Add(place);
        }

        return places;
    }
}
