using System.Net;
using System.Text.Json.Nodes;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Changes the members of a cluster over HTTP and with the command line, and checks the results.</summary>
internal sealed class MemberOperator(MemberCluster cluster, MemberLoad load) : IDisposable
{
    private readonly HttpClient _http = new()
    {
        DefaultRequestHeaders = { Authorization = new("Bearer", MemberCluster.Token) },
    };

    private long? _operationsBefore;

    /// <summary>How many changes have ended: finished, or taken back.</summary>
    public int Changes { get; private set; }

    /// <summary>How many operations succeeded between the requests for these changes and their ends.</summary>
    public long Operations { get; private set; }

    /// <summary>A rate at which a change takes a few seconds, so that a fault can hit it.</summary>
    private int Rate => load.Registers / 3;

    public async Task<JsonNode> ReadAsync() =>
        (await _http.GetFromJsonAsync<JsonNode>(new Uri(cluster.Front[0].HttpUrl!, "cluster")))!;

    public async Task<long> ReadEpochAsync() => (long)(await ReadAsync())["epoch"]!;

    /// <summary>Begins a change at a silo, and checks that a second one is refused meanwhile (T-M2).</summary>
    public async Task BeginAsync(TestReplica? leaves, TestReplica? joins, SiloProcess? at = null)
    {
        // A member that has just returned may not answer yet.
        var change = new { remove = await FindSlotAsync(leaves), add = joins?.Address, rate = Rate };
        await Eventually.ReachedAsync(
            () =>
            {
                _operationsBefore = load.Succeeded;
                return PostAsync("cluster/change", change, at);
            },
            answer => answer.Status == HttpStatusCode.Accepted);
        var second = await PostAsync("cluster/change", new { dryRun = true });
        Expect.That(
            second.Status == HttpStatusCode.Conflict || (await ReadAsync())["change"] is null,
            $"a second change was not refused: {second}");
    }

    /// <summary>Returns the arguments of the command that replaces a store.</summary>
    public async Task<string> CommandForAsync(TestReplica leaves, TestReplica joins, int? rate = null)
    {
        _operationsBefore = load.Succeeded;

        // The command line cannot reach a slot in grain storage.
        return $"replace --slot {await FindSlotAsync(leaves)} --with {joins.Seed} --rate {rate ?? Rate}" +
            (cluster.Members.Exists(member => member.Seed is null) ? " --allow-degraded" : "");
    }

    /// <summary>Waits until the change has ended, and counts it once.</summary>
    public async Task<JsonNode> WaitForEndAsync()
    {
        var after = await Eventually.ReachedAsync(ReadAsync, members => members["change"] is null);
        if (_operationsBefore is { } before)
        {
            (Changes, Operations, _operationsBefore) = (Changes + 1, Operations + load.Succeeded - before, null);
        }

        return after;
    }

    /// <summary>Waits until the change has ended, and checks the members.</summary>
    public async Task EndAsync(TestReplica? left, TestReplica? joined)
    {
        var after = await WaitForEndAsync();
        cluster.Members.Remove(left!);
        cluster.Members.AddRange(joined is null ? [] : [joined]);
        Expect.That(
            after["members"]!.AsArray().Select(member => (string)member!["address"]!).Order()
                .SequenceEqual(cluster.Members.Select(member => member.Address).Order())
            && (long)after["epoch"]! == 1 + (2 * Changes),
            $"after {Changes} changes, the members are wrong: {after}");
    }

    public async Task<(HttpStatusCode Status, string Body)> PostAsync(string path, object body, SiloProcess? at = null)
    {
        at ??= cluster.Front[Changes % 2];
        using var answer = await _http.PostAsJsonAsync(new Uri(at.HttpUrl!, path), body);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }

    public void Dispose() => _http.Dispose();

    private async Task<int?> FindSlotAsync(TestReplica? store) => store is null ? null
        : (int)(await ReadAsync())["members"]!.AsArray()
            .Single(one => (string)one!["address"]! == store.Address)!["slot"]!;
}
