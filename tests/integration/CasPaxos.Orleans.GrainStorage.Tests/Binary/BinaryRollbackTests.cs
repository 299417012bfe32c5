using CasPaxos.Orleans.Storage;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>The newer build has the member Right, and the build that is rolled back to has only Left.</summary>
public sealed class BinaryRollbackTests
{
    private readonly BinaryBuild _build = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_member_of_a_newer_build_is_kept_with_its_references_and_its_unknown_types(int format)
    {
        var gone = new Gone(5);
        var newer = new Two<object, object[]>("text", ["text", gone, new Item(2.5), gone, new List<Gone> { new(6) }]);
        var record = BinaryBuild.Rename(_build.Write(newer, format), "-old", "-new");

        for (var side = 1; side <= 3; side++)
        {
            var older = _build.Read<LeftOnly<object>>(record);
            record = _build.Rewrite(older with { Left = new List<object> { new Square(side), new Item(1) } });
        }

        var again = _build.Read<Two<object, object[]>>(BinaryBuild.Rename(record, "-new", "-old"));
        Assert.Equal(new List<object> { new Square(3), new Item(1) }, (List<object>)again.Left);
        Assert.Equal(newer.Right, again.Right);
        Assert.Same(again.Right[1], again.Right[3]);
        Assert.Contains("\"Right\":[\"text\",{\"Count\":5}", BinaryBuild.TextOf(record), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_grain_that_has_migrated_to_a_silo_without_a_read_keeps_the_member()
    {
        var cluster = new MemoryCluster();
        var first = cluster.Storage(options => options.Serializer = StateSerializer.Binary);
        var second = cluster.Storage(options => options.Serializer = StateSerializer.Binary);
        var grain = Storages.NewGrain();
        var newer = new GrainState<Two<int, int>>(new(1, 500));
        await first.WriteStateAsync("s", grain, newer);

        await second.WriteStateAsync("s", grain, new GrainState<LeftOnly<int>>(new(2), newer.ETag!));

        await first.ReadStateAsync("s", grain, newer);
        Assert.Equal(new Two<int, int>(2, 500), newer.State);
    }

    [Fact]
    public async Task A_storage_keeps_the_member_until_the_state_is_cleared()
    {
        var cluster = new MemoryCluster();
        var storage = cluster.Storage(options => options.Serializer = StateSerializer.Binary);
        var usual = cluster.Storage();
        var grain = Storages.NewGrain();
        await storage.WriteStateAsync("s", grain, new GrainState<Two<int, int>>(new(1, 500)));

        var older = await ReadAsync<LeftOnly<int>>(storage);
        older.State = new(2);
        await storage.WriteStateAsync("s", grain, older);
        await storage.WriteStateAsync("s", grain, new GrainState<LeftOnly<int>>(new(3), older.ETag!));
        var switched = await ReadAsync<LeftOnly<int>>(usual);
        await Assert.ThrowsAsync<ArgumentException>(() => usual.WriteStateAsync("s", grain, switched));
        Assert.Equal(new Two<int, int>(3, 500), (await ReadAsync<Two<int, int>>(storage)).State);

        await storage.ReadStateAsync("s", grain, older);
        await storage.ClearStateAsync("s", grain, older);
        await storage.WriteStateAsync("s", grain, older);
        Assert.Equal(new Two<int, int>(0, 0), (await ReadAsync<Two<int, int>>(storage)).State);

        async Task<GrainState<T>> ReadAsync<T>(IGrainStorage from)
        {
            var state = new GrainState<T>();
            await from.ReadStateAsync("s", grain, state);
            return state;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_member_that_shares_an_object_sees_its_edits_and_keeps_it_after_its_removal(bool comesFirst)
    {
        var trip = new TripClass { From = 1, To = 2 };
        var newer = new Selection { Before = comesFirst ? trip : null, Trips = [new(), trip], After = trip };
        var older = _build.Read<PlainSelection>(_build.Write(newer));

        older.Trips[1].To = 3;
        older.Trips.RemoveAt(0);
        var edited = new BinaryBuild().Read<Selection>(_build.Rewrite(older));
        older.Trips.Clear();
        var cleared = new BinaryBuild().Read<Selection>(_build.Rewrite(older));

        Assert.Equal(3, edited.After!.To);
        Assert.Same(edited.Trips.Single(), edited.After);
        Assert.Same(comesFirst ? edited.After : null, edited.Before);
        Assert.Equal((0, 1), (cleared.Trips.Count, cleared.After!.From));
    }

    [Fact]
    public void A_type_in_a_known_member_lets_the_write_keep_the_others()
    {
        var newer = new Two<object[], int>([new Item(2.5), typeof(Item)], 7);

        var record = _build.Rewrite(_build.Read<LeftOnly<object[]>>(_build.Write(newer)));

        var again = _build.Read<Two<object[], int>>(record);
        Assert.Equal(newer.Left, again.Left);
        Assert.Equal(7, again.Right);
    }

    [Fact]
    public void A_member_that_was_removed_on_purpose_is_discarded()
    {
        var state = _build.Read<TripRemoved>(_build.Write(new Trip(1, 2)));

        Assert.Equal("""{"From":1}""", BinaryBuild.TextOf(_build.Rewrite(state)));
    }

    [Fact]
    public void A_write_that_cannot_keep_a_member_is_refused()
    {
        var item = new Item(2.5);

        AssertRefused(_build.Read<LeftOnly<object>>(_build.Write(new Two<object, Type>(item, typeof(Item)))), "Type");
        AssertRefused(new Square(_build.Read<LeftOnly<int>>(_build.Write(new Two<int, int>(1, 2))).Left), "another");

        void AssertRefused(object state, string cause) => Assert.Matches(
            $@"\.Right is stored.*RemovedMembers.*because.*{cause}",
            Assert.Throws<InvalidDataException>(() => _build.Rewrite(state)).Message);
    }
}

[GenerateSerializer]
internal sealed class Selection
{
    [Id(0)]
    public TripClass? Before { get; set; }

    [Id(1)]
    public List<TripClass> Trips { get; set; } = [];

    [Id(2)]
    public TripClass? After { get; set; }
}

[GenerateSerializer]
internal sealed class PlainSelection
{
    [Id(1)]
    public List<TripClass> Trips { get; set; } = [];
}
