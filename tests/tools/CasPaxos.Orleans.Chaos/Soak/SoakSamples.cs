using System.Text.Json;
using CasPaxos.Orleans.Chaos.Application;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Measures the silos. Each figure is that of the silo where it is greatest.</summary>
internal sealed class SoakSamples(ApplicationCluster cluster)
{
    private const double MiB = 1024 * 1024;

    private readonly OrderedDictionary<string, Series> _series = [];

    public IReadOnlyCollection<Series> All => _series.Values;

    public async Task TakeAsync(List<TimeSpan> calls)
    {
        var silos = await Task.WhenAll(cluster.Hosts.Select(ReadGaugesAsync));
        Add("a node's table in MiB", Files("registers.db"));
        Add("a view in MiB", Files($"*{Features.Visits}*.db"));
        Add("all files of a silo in MiB", Files("*"));
        Add("memory in MiB", Gauge("memory") / MiB);
        Add("descriptors", Gauge("descriptors"));
        Add("threads", Gauge("threads"));
        Add("tombstones", Gauge("caspaxos.tombstones"));
        Add("undelivered events in bytes", Gauge("caspaxos.stream.backlog"), isSize: false);
        Add("lag of the view in s", Gauge("caspaxos.query.lag"), isSize: false);
        Add("age of the backup in s", Gauge("caspaxos.backup.continuous.age"), isSize: false);
        Add("calls in a sample", calls.Count, isSize: false);
        Add("p99 in ms", calls.Order().ElementAtOrDefault(calls.Count * 99 / 100).TotalMilliseconds, isSize: false);

        double Gauge(string name) => silos.Max(silo => silo.GetValueOrDefault(name));
    }

    private static long SizeOf(string folder, string pattern)
    {
        try
        {
            return new DirectoryInfo(folder).EnumerateFiles(pattern, SearchOption.AllDirectories)
                .Sum(static file => file.Exists ? file.Length : 0);
        }
        catch (DirectoryNotFoundException)
        {
            return 0; // The node is being replaced.
        }
    }

    private double Files(string pattern) => cluster.Hosts.Max(node => SizeOf(node.DataDirectory, pattern)) / MiB;

    private void Add(string name, double value, bool isSize = true)
    {
        _series.TryAdd(name, new(name, isSize));
        _series[name].Values.Add(value);
    }

    /// <summary>A silo that restarts has none.</summary>
    private static async Task<Dictionary<string, double>> ReadGaugesAsync(SiloProcess silo) =>
        JsonSerializer.Deserialize<Dictionary<string, double>>((await silo.AskAsync(Features.Gauges)).Answer ?? "{}")!;
}
