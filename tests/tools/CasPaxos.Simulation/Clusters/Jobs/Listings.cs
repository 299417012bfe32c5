using CasPaxos.Checker;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Load;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Lists registers with the shipped <see cref="Lister"/>. A page counts as a read of each register in its range, also
/// of those that it leaves out, so the checker judges it.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="chosen">Knows the damaged registers.</param>
/// <param name="keys">All registers that callers use.</param>
internal sealed class Listings(Cluster cluster, ChosenRecords chosen, RegisterKey[] keys) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;

    public override string ToString() => "listings";

    public Task RunAsync() => cluster.KeepRunningAsync("lister", async process =>
    {
        for (; !cluster.IsCalm; await cluster.World.SleepAsync(3 * _random.NextDouble()))
        {
            await ListAsync(process);
        }
    });

    public Task JudgeAsync() => cluster.StartProcess("lister", async process =>
    {
        if (await ListAsync(process) is { } failure)
        {
            cluster.World.Violate($"after the faults have ended, a listing fails: {failure}");
        }
    });

    /// <summary>Adds a read of each register in the range of a page to the history.</summary>
    public void Record(string reader, ListQuery query, RegisterPage page, long began)
    {
        var range = keys.Where(key => key.Text.StartsWith(query.Prefix, StringComparison.Ordinal)
            && !(key <= query.After || key > page.Next)).Order().ToList();
        var named = page.Registers.Select(static one => one.Key).ToList();
        if (!named.SequenceEqual(range.Intersect(named)) || named.Count > query.Limit)
        {
            cluster.World.Violate($"a page of {query} has {string.Join(", ", named)}");
        }

        var unreadable = page.Unreadable.Select(static one => one.Key).ToList();
        foreach (var key in unreadable.Except(chosen.Damaged))
        {
            cluster.World.Violate($"{reader} reports {key} as unreadable, but no copy is damaged", key.Text);
        }

        var ended = cluster.World.Stamp();
        foreach (var key in range.Except(unreadable))
        {
            var found = page.Registers.FirstOrDefault(one => one.Key == key);
            var state = found.ETag.IsAbsent ? Snapshot.Absent : new(found.ETag, found.Value);
            var read = (HistoryOutcome.Applied)Histories.Answered(new Outcome.Applied(state.ETag, state));
            if (!query.WithValues && read.Current is HistorySnapshot.Present present)
            {
                read = read with { Current = present with { Payload = null } };
            }

            cluster.World.History.Add(new(reader, key.Text, HistoryAction.Read.Instance, read, began, ended));
        }
    }

    /// <returns>Why it has failed; null if it has not.</returns>
    private async Task<string?> ListAsync(ClusterProcess process)
    {
        var query = new ListQuery(_random.Pick("", "", "register/", "short/1"))
        {
            Limit = _random.Pick(2, 7, ListQuery.LimitDefault),
            WithValues = _random.Chance(0.5),
        };
        try
        {
            do
            {
                var began = cluster.World.Stamp();
                var page = await process.Registers.ListAsync(query);
                Record(process.Name, query, page, began);
                query = query with { After = page.Next };
            }
            while (query.After is not null);
            return null;
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or RegisterException)
        {
            return failure.Message;
        }
    }
}
