using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using CasPaxos.Orleans.Chaos.Application;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos.Operators;

/// <summary>
/// What each grain and plain register must have. An act changes only the entries of its target. A load writes to
/// further grains all the time, and none of its acknowledged numbers may be lost or doubled.
/// </summary>
internal sealed class ExpectedData(Site site) : IAsyncDisposable
{
    public const string Prefix = "kept/";

    private const int FirstLoaded = 1000;
    private const int Writers = 4;
    private const int Bystanders = 80;
    private const int CallsAtOnce = 20;

    private readonly ConcurrentQueue<(int Grain, string Number)> _acknowledged = [];
    private readonly CancellationTokenSource _stop = new();
    private Task _load = Task.CompletedTask;
    private int _number;

    /// <summary>Orleans writes them as 1, A, 10, 16 and 100, so a careless command takes one for another.</summary>
    public static int[] Targets { get; } = [1, 10, 16, 22, 256];

    public static string[] Workloads { get; } = [Features.States, Features.Journals];

    public ConcurrentDictionary<(string Workload, int Id), string> Grains { get; } = [];

    public Dictionary<string, string> Registers { get; } = [];

    public int Acknowledged => _acknowledged.Count;

    public async Task StartAsync()
    {
        await PutAsync($"{Prefix}1");
        await PutAsync($"{Prefix}10");
        await Task.WhenAll(Targets.Select(id => AddAsync(Features.Journals, id)));
        foreach (var ids in Targets.Union(Enumerable.Range(0, Bystanders)).Chunk(CallsAtOnce))
        {
            await Task.WhenAll(ids.Select(id => AddAsync(Features.States, id)));
        }

        _load = Task.WhenAll(Enumerable.Range(FirstLoaded, Writers).Select(LoadAsync));
    }

    public string NextValue() => $"{Interlocked.Increment(ref _number)}";

    public Task PutAsync(string key) => site.Nodes.RunAsync($"put {key} {Registers[key] = NextValue()}");

    public async Task AddAsync(string workload, int id)
    {
        await Eventually.HoldsAsync(
            async () => await Site.AskAsync(site.Nodes, workload, $"add {id} {NextValue()}") is not null);
        Grains[(workload, id)] = await ReadAsync(site.Nodes, workload, id);
    }

    /// <exception cref="InvalidOperationException">Something has changed that no act has meant.</exception>
    public async Task CheckAsync()
    {
        var before = Acknowledged;
        await Eventually.HoldsAsync(() => Task.FromResult(Acknowledged > before));
        var problem = await FindProblemAsync();
        Expect.That(problem is null, problem!);
    }

    /// <param name="restored">A cluster from a backup; null for the one under load.</param>
    /// <param name="acknowledged">So many of the first writes of the load must be there.</param>
    public async Task<string?> FindProblemAsync(GrowingNodes? restored = null, int acknowledged = int.MaxValue)
    {
        var cluster = restored ?? site.Nodes;
        foreach (var grains in Grains.Chunk(CallsAtOnce))
        {
            var read = await Task.WhenAll(grains.Select(one => ReadAsync(cluster, one.Key.Workload, one.Key.Id)));
            if (grains.Zip(read).FirstOrDefault(static one => one.First.Value != one.Second) is (var grain, { } found))
            {
                return $"Grain {grain.Key} has '{found}', and not '{grain.Value}'.";
            }
        }

        foreach (var sent in _acknowledged.Take(acknowledged).ToLookup(one => one.Grain, one => one.Number))
        {
            var found = (await ReadAsync(cluster, Features.States, sent.Key)).Split(' ');
            if (!found.Where(sent.ToHashSet().Contains).SequenceEqual(sent))
            {
                return $"Grain {sent.Key} of the load does not have each acknowledged number once and in order.";
            }
        }

        var file = site.NewFile();
        await cluster.RunAsync($"export {file} --prefix {Prefix}");
        var stored = File.ReadLines(file).Select(static line => JsonNode.Parse(line)!)
            .Where(static line => line["key"] is not null)
            .ToDictionary(static line => $"{line["key"]}", static line => Decode($"{line["value"]}"));
        return stored.Count == Registers.Count && stored.All(Registers.Contains)
            ? null
            : $"The registers are {string.Join(' ', stored)}, and not {string.Join(' ', Registers)}.";
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _load;
        _stop.Dispose();
    }

    private static string Decode(string value) => System.Text.Encoding.UTF8.GetString(Convert.FromBase64String(value));

    private static async Task<string> ReadAsync(GrowingNodes cluster, string workload, int id) =>
        (await Eventually.ReachedAsync(
            () => Site.AskAsync(cluster, workload, $"read {id}"), static answer => answer is not null))!;

    private async Task LoadAsync(int grain)
    {
        while (!_stop.IsCancellationRequested)
        {
            var number = NextValue();
            if (await Site.AskAsync(site.Nodes, Features.States, $"add {grain} {number}") is not null)
            {
                _acknowledged.Enqueue((grain, number));
            }

            await Task.Delay(400);
        }
    }
}
