using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace CasPaxos.Parity.Tests;

/// <summary>Persistent states, also across the migration of an activation.</summary>
public abstract class StateTests(SharedCluster shared)
{
    [Theory]
    [InlineData(Caller.ExternalClient)]
    [InlineData(Caller.CoHostedClient)]
    public async Task A_state_is_written_cleared_and_written_again(Caller caller)
    {
        var note = (await shared.GetAsync()).ClientOf(caller).GetGrain<INoteGrain>(Cluster.NewKey());
        Assert.Equal((false, null), await note.ReadAsync());

        await note.WriteAsync("first");
        Assert.Equal((true, "first"), await StoredAsync(note));

        await note.ClearAsync();
        Assert.Equal((false, null), await note.ReadAsync());
        Assert.Equal((false, null), await StoredAsync(note));

        await note.WriteAsync("second");
        await note.ClearAsync();
        await note.WriteAsync("third");
        Assert.Equal((true, "third"), await StoredAsync(note));
    }

    [Fact]
    public async Task A_state_that_was_never_written_can_be_cleared()
    {
        var note = (await shared.GetAsync()).Client.GetGrain<INoteGrain>(Cluster.NewKey());

        await note.ClearAsync();
        await note.WriteAsync("first");

        Assert.Equal((true, "first"), await StoredAsync(note));
    }

    [Fact]
    public async Task Every_kind_of_key_has_a_state_of_its_own()
    {
        var grains = (await shared.GetAsync()).Client;
        string[] keys = ["a/b", "a%2Fb", "A/B", "a/b ", "a\\b'\"\n", "\u00e9", "e\u0301", "🍐"];
        INote[] notes =
        [
            .. keys.Select(key => grains.GetGrain<INoteGrain>(key)),
            grains.GetGrain<INumberedNoteGrain>(long.MinValue, "a"),
            grains.GetGrain<INumberedNoteGrain>(long.MinValue, "b"),
            grains.GetGrain<IGuidNoteGrain>(Guid.Empty),
            grains.GetGrain<IGenericNoteGrain<int>>("simple"),
            grains.GetGrain<IGenericNoteGrain<Dictionary<string, List<int>>>>("nested"),
        ];

        await Task.WhenAll(notes.Select((note, number) => note.WriteAsync($"{number}")));

        Assert.Equal(
            notes.Select((_, number) => (true, (string?)$"{number}")), await Task.WhenAll(notes.Select(StoredAsync)));
    }

    [Fact]
    public async Task A_key_of_500_characters_has_a_state()
    {
        var grains = (await shared.GetAsync()).Client;
        var notes = "ab".Select(last => grains.GetGrain<INoteGrain>(new string('語', 499) + last)).ToList();

        await Task.WhenAll(notes[0].WriteAsync("a"), notes[1].WriteAsync("b"));

        Assert.Equal([(true, "a"), (true, "b")], await Task.WhenAll(notes.Select(StoredAsync)));
    }

    [Fact]
    public async Task Two_states_of_one_grain_are_kept_apart()
    {
        var letter = (await shared.GetAsync()).Client.GetGrain<ILetterGrain>(Cluster.NewKey());

        await letter.WriteAndDeactivateAsync("Dear Ada", "London");

        Assert.Equal(("Dear Ada", "London"), await letter.ReadAsync());
    }

    [Fact]
    public async Task A_state_of_three_megabytes_is_stored()
    {
        var note = (await shared.GetAsync()).Client.GetGrain<INoteGrain>(Cluster.NewKey());
        var text = Convert.ToBase64String(System.Security.Cryptography.RandomNumberGenerator.GetBytes(2_250_000));

        await note.WriteAsync(text);

        Assert.Equal(text, (await StoredAsync(note)).Text);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_state_grows_to_twenty_megabytes_and_shrinks_again()
    {
        var note = (await shared.GetAsync()).Client.GetGrain<INoteGrain>(Cluster.NewKey());
        foreach (var bytes in (int[])[10, 15_000_000, 1_000_000, 10])
        {
            var text = Convert.ToBase64String(System.Security.Cryptography.RandomNumberGenerator.GetBytes(bytes));

            await note.WriteAsync(text);

            Assert.Equal(text, (await StoredAsync(note)).Text);
        }
    }

    [Fact]
    public async Task Two_hundred_grains_write_at_once()
    {
        var grains = (await shared.GetAsync()).Client;
        var keys = Enumerable.Range(0, 200).Select(_ => Cluster.NewKey()).ToList();

        await Task.WhenAll(keys.Select(key => grains.GetGrain<INoteGrain>(key).WriteAsync(key)));

        var stored = await Task.WhenAll(keys.Select(key => StoredAsync(grains.GetGrain<INoteGrain>(key))));
        Assert.Equal(keys, stored.Select(note => note.Text));
    }

    [Fact]
    public async Task A_write_with_an_old_ETag_is_refused()
    {
        var cluster = await shared.GetAsync();
        var (here, there) = (StorageOf(cluster, 0), StorageOf(cluster, 1));
        var grain = cluster.Client.GetGrain<INoteGrain>(Cluster.NewKey());
        var id = grain.GetGrainId();
        var winner = new GrainState<Note>(new Note { Text = "won" });
        await here.WriteStateAsync("note", id, winner);
        var loser = new GrainState<Note>(new Note { Text = "lost" }, winner.ETag);
        await here.WriteStateAsync("note", id, winner);

        await Assert.ThrowsAnyAsync<InconsistentStateException>(() => there.WriteStateAsync("note", id, loser));
        await Assert.ThrowsAnyAsync<InconsistentStateException>(() => there.ClearStateAsync("note", id, loser));
        await Assert.ThrowsAnyAsync<InconsistentStateException>(
            () => there.WriteStateAsync("note", id, new GrainState<Note>(new Note { Text = "new" })));

        Assert.Equal((true, "won"), await grain.ReadAsync());
    }

    [Fact]
    public async Task A_grain_writes_and_registers_a_reminder_when_it_is_deactivated()
    {
        var draft = (await shared.GetAsync()).Client.GetGrain<IDraftGrain>(Cluster.NewKey());
        await draft.EditAsync("late");

        await Cluster.ReactivateAsync(draft);

        Assert.Equal("late", await draft.ReadAsync());
        Assert.Equal(["late"], await draft.RemindersAsync());
    }

    [Fact]
    public async Task An_activation_migrates_over_all_silos_with_its_memory_and_its_state()
    {
        var cluster = await shared.GetAsync();
        var traveller = await cluster.PlaceAsync(cluster.Client.GetGrain<ITravellerGrain>(Cluster.NewKey()), 0);
        await traveller.WriteAsync("at home");

        foreach (var silo in cluster.Addresses.Reverse())
        {
            // Orleans may give a migration up, and then activates the grain anew.
            var detour = cluster.Addresses.First(other => !other.Equals(silo));
            await Eventually.HoldsAsync(() => traveller.TravelAsync(silo, detour));
            await traveller.WriteAsync($"on {silo}"); // With the ETag that the activation has brought along.
        }

        Assert.Equal((true, $"on {cluster.Addresses[0]}"), await StoredAsync(traveller));
    }

    [Fact]
    public async Task Callers_on_all_silos_reach_one_activation()
    {
        var cluster = await shared.GetAsync();
        var key = Cluster.NewKey();

        var activations = await Task.WhenAll(Enumerable.Range(0, 20).Select(call => cluster
            .ServicesOf(call % cluster.Silos.Count).GetRequiredService<IGrainFactory>()
            .GetGrain<INoteGrain>(key).ActivationAsync()));

        Assert.Single(activations.Distinct());
    }

    private static IGrainStorage StorageOf(Cluster cluster, int silo) =>
        cluster.ServicesOf(silo).GetRequiredKeyedService<IGrainStorage>("Default");

    private static async Task<(bool Exists, string? Text)> StoredAsync(INote note)
    {
        await Cluster.ReactivateAsync(note);
        return await note.ReadAsync();
    }

    [Collection(nameof(Nodes))]
    public sealed class OnNodes(Nodes nodes) : StateTests(nodes);

    [Collection(nameof(Teams))]
    [Trait("Category", "Slow")]
    public sealed class OnTeams(Teams teams) : StateTests(teams);

    [Collection(nameof(Databases))]
    [Trait("Category", "Slow")]
    public sealed class OnDatabases(Databases databases) : StateTests(databases);

    [Collection(nameof(TextJsonNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithTextJson(TextJsonNodes nodes) : StateTests(nodes);

    [Collection(nameof(BinaryNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithBinary(BinaryNodes nodes) : StateTests(nodes);

    [Collection(nameof(AdoNet))]
    [Trait("Category", "Slow")]
    public sealed class OnAdoNet(AdoNet adoNet) : StateTests(adoNet);
}
