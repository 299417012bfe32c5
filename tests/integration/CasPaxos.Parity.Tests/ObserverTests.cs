using System.Collections.Concurrent;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Parity.Tests;

/// <summary>Observers of both kinds of clients, called by everything that can call.</summary>
public abstract class ObserverTests(SharedCluster shared)
{
    public static IEnumerable<object[]> Pairs =>
        from owner in Enum.GetValues<Caller>()
        from speaker in Enum.GetValues<Speaker>()
        select new object[] { owner, speaker };

    [Theory]
    [MemberData(nameof(Pairs))]
    public async Task An_observer_hears_and_answers_from_every_silo(Caller owner, Speaker speaker)
    {
        var cluster = await shared.GetAsync();
        var listener = new Listener();
        var observer = cluster.ClientOf(owner).CreateObjectReference<IListener>(listener);
        var silos = Enumerable.Range(0, cluster.Silos.Count).ToList();

        var answers = await Task.WhenAll(silos.Select(async silo =>
        {
            var grains = speaker == Speaker.CoHostedClient
                ? cluster.ServicesOf(silo).GetRequiredService<IClusterClient>()
                : cluster.Client;

            // On another silo, because a local call would pass the reference on as an object of its owner.
            var room = await cluster.PlaceAsync(
                grains.GetGrain<IRoomGrain>(Cluster.NewKey()), (silo + 1) % silos.Count);
            return speaker is Speaker.CoHostedClient or Speaker.ExternalClient
                ? await RoomGrain.TellAndAskAsync(await room.PassAsync(observer), $"s{silo}")
                : await room.SpeakAsync(speaker, observer, $"s{silo}");
        }));

        Assert.Equal(silos.Select(silo => $"S{silo}"), answers);
        await Eventually.HoldsAsync(() => Task.FromResult(listener.Heard.Count >= silos.Count));
        Assert.Equal(silos.Select(silo => $"s{silo}"), listener.Heard.Order(StringComparer.Ordinal));
    }

    private sealed class Listener : IListener
    {
        public ConcurrentQueue<string> Heard { get; } = [];

        public Task<string> AskAsync(string text) => Task.FromResult(text.ToUpperInvariant());

        public Task TellAsync(string text)
        {
            Heard.Enqueue(text);
            return Task.CompletedTask;
        }
    }

    [Collection(nameof(Nodes))]
    public sealed class OnNodes(Nodes nodes) : ObserverTests(nodes);

    [Collection(nameof(Teams))]
    [Trait("Category", "Slow")]
    public sealed class OnTeams(Teams teams) : ObserverTests(teams);

    [Collection(nameof(Databases))]
    [Trait("Category", "Slow")]
    public sealed class OnDatabases(Databases databases) : ObserverTests(databases);

    [Collection(nameof(TextJsonNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithTextJson(TextJsonNodes nodes) : ObserverTests(nodes);

    [Collection(nameof(BinaryNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithBinary(BinaryNodes nodes) : ObserverTests(nodes);

    [Collection(nameof(AdoNet))]
    [Trait("Category", "Slow")]
    public sealed class OnAdoNet(AdoNet adoNet) : ObserverTests(adoNet);
}
