using System.Text.RegularExpressions;
using CasPaxos.Testing;
using Orleans.Streams;
using Orleans.Versions.Compatibility;

namespace CasPaxos.Parity.Tests;

/// <summary>
/// Runs one healthy life of the application on our providers and on Orleans' own, and compares what it can observe.
/// A listener gets the spans of the whole process, so this runs alone.
/// </summary>
[CollectionDefinition(nameof(ObservationTests), DisableParallelization = true)]
[Collection(nameof(ObservationTests))]
public sealed partial class ObservationTests(ITestOutputHelper output)
{
    private const string Manual = "docs/reference/orleans.md";

    /// <summary>A busy machine causes warnings and repeated events. A real difference is there in every run.</summary>
    private const int RunsMax = 3;

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Each_difference_that_the_application_can_observe_is_listed_in_the_manual()
    {
        var listed = ListedDifference().Matches(await File.ReadAllTextAsync(Checkout.PathOf(Manual)))
            .Select(static row => row.Groups[1].Value).ToList();
        Dictionary<string, string>? unlisted = null;

        for (var run = 0; run < RunsMax && unlisted is not { Count: 0 }; run++)
        {
            var control = await ObserveAsync(await AdoNetProviders.StartAsync(), Hosts.Streams);
            var ours = await ObserveAsync(new NodeProviders(1), Hosts.DurableStreams);
            unlisted = Compare(control, ours)
                .Where(one => !listed.Exists(entry => $"{one.Key} ".StartsWith($"{entry} ", StringComparison.Ordinal)))
                .Where(one => unlisted?.ContainsKey(one.Key) != false).ToDictionary();
            output.WriteLine($"Run {run + 1}: {string.Join("; ", unlisted)}");
            Assert.Equal(2, control.Counts["span IObservedGrain/PlanAsync"]);
        }

        Assert.True(
            unlisted!.Count == 0,
            $"Remove these differences, or list them in {Manual}:\n" +
            string.Join('\n', unlisted.Select(static one => $"{one.Key}: {one.Value}").Order()));
    }

    private static IEnumerable<KeyValuePair<string, string>> Compare(Observations control, Observations ours) =>
        (from what in control.Counts.Keys.Union(ours.Counts.Keys)
         let counts = (Control: control.Counts.GetValueOrDefault(what), Ours: ours.Counts.GetValueOrDefault(what))
         where counts.Control != counts.Ours
         select KeyValuePair.Create(what, $"{counts.Ours} times, and {counts.Control} on Orleans' providers"))
        .Concat(ours.Messages.Where(warning => !control.Messages.ContainsKey(warning.Key)));

    private static async Task<Observations> ObserveAsync(IProviders providers, string streams)
    {
        using var seen = Observations.Current.Value = new Observations(streams);
        await using (var cluster = await Cluster.StartAsync(providers, silos: 2))
        {
            await UseAsync(cluster.Client, seen);
            await Task.Delay(TimeSpan.FromSeconds(2)); // What a provider does by itself shows while nothing else runs.
            await cluster.Silos[1].StopAsync();
        }

        await Task.Delay(TimeSpan.FromSeconds(1)); // Work that outlives its host logs only now.
        return seen;
    }

    private static async Task UseAsync(IClusterClient client, Observations seen)
    {
        await Grain("closed subscriber").CloseAsync();
        await Grain("closed rewinding subscriber").CloseAsync();
        foreach (var key in (string[])["subscriber", "rewinding subscriber", "resuming subscriber"])
        {
            await Assert.ThrowsAsync<InvalidOperationException>(Grain($"failing {key}").WriteAsync);
        }

        await Grain("subscriber").WriteAsync();
        await client.GetStreamProvider(seen.Streams).GetStream<string>(ObservedGrain.Namespace, "subscriber")
            .OnNextAsync("news");
        await Grain("planner").PlanAsync();
        seen.Clock.Start();
        for (var request = 0; request < 10; request++)
        {
            await seen.RequestAsync(isSampled: request % 5 == 0, Grain("writer").WriteAsync);
        }

        // Orleans stores this choice in a grain of its own.
        await client.GetGrain<IManagementGrain>(0).SetCompatibilityStrategy(BackwardCompatible.Singleton);
        string[] awaited = ["event subscriber", "tick planner", "job planner", "activation failing sleeper"];
        await Eventually.HoldsAsync(() => Task.FromResult(Array.TrueForAll(awaited, seen.Counts.ContainsKey)));

        IObservedGrain Grain(string key) => client.GetGrain<IObservedGrain>(key);
    }

    [GeneratedRegex(@"(?m)^\| `((?:activation|deactivation|incoming|outgoing|span|warning) [^`]+)` \| \S")]
    private static partial Regex ListedDifference();
}
