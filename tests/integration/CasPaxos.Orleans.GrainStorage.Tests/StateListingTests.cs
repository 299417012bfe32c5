using System.Text;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>The states of a grain type are listed from their registers.</summary>
public sealed class StateListingTests : IDisposable
{
    private static readonly GrainType Type = GrainType.Create("test");
    private static readonly string Long = new('x', 2000);

    private readonly MoveCluster _cluster = new();
    private readonly MoveSilo _silo;

    public StateListingTests() => _silo = _cluster.Join(MovePhase.None, options => options.DeleteStateOnClear = false);

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public async Task Keys_of_every_kind_come_back_as_they_were()
    {
        var (guid, random) = (Guid.NewGuid(), new Random(602));
        IdSpan[] keys =
        [
            .. ((string[])["a", "a/b", "a%2Fb", "a b", "ключ😀", "state", "#", "%", Long, $"{Long}/ü"])
                .Select(IdSpan.Create),
            GrainIdKeyExtensions.CreateGuidKey(guid), GrainIdKeyExtensions.CreateGuidKey(guid, "x+/"),
            GrainIdKeyExtensions.CreateIntegerKey(-1), GrainIdKeyExtensions.CreateIntegerKey(7, Long),
            .. Enumerable.Range(0, 50).Select(_ => new IdSpan(
                random.GetItems<byte>([.. "%/25Fa"u8, 0, 0xC3, 0xA4, 0xFF], random.Next(8, 600)))),
        ];
        var grains = Array.ConvertAll(keys, key => new GrainId(Type, key));
        await Task.WhenAll(grains.Select((grain, i) => _silo.Storage.SetAsync(grain, $"{i}")));

        var states = await _silo.Lister.ListAsync<TestState>(new(Type, "state")).ToListAsync();

        Assert.Equal(grains, states.OrderBy(one => int.Parse(one.State.Text, null)).Select(one => one.GrainId));
        Assert.Equal((await _silo.Storage.ActivateAsync(states[0].GrainId)).ETag, states[0].ETag);
    }

    [Theory]
    [InlineData("")]
    [InlineData("long")]
    public async Task Other_types_other_states_and_cleared_states_are_left_out(string length)
    {
        var end = length == "long" ? Long : "";
        await WriteAsync($"kept{end}");
        await _silo.Storage.SetAsync(await _silo.Storage.SetAsync(GrainId.Create("test", $"gone{end}"), "x"), null);
        await _silo.Storage.SetAsync(GrainId.Create("tests", $"other{end}"), "x");
        await _silo.Storage.WriteStateAsync("my/state", GrainId.Create("test", $"named{end}"), Storages.NewState());
        await _silo.Storage.SetAsync(GrainId.Create("#hash", $"sharp{end}"), "x");

        Assert.Equal([$"kept{end}"], await KeysAsync(new(Type, "state")));
        Assert.Equal([$"named{end}"], await KeysAsync(new(Type, "my/state")));
        Assert.Equal([$"sharp{end}"], await KeysAsync(new(GrainType.Create("#hash"), "state")));
    }

    [Fact]
    public async Task A_key_prefix_selects_short_and_long_keys()
    {
        await WriteAsync("a", "a/", "a/1", $"a/{Long}", "a%2F", "ab", $"b{Long}");

        Assert.Equal(["a/", "a/1", $"a/{Long}"], await KeysAsync(new(Type, "state") { KeyPrefix = "a/" }));
        Assert.Equal(["a%2F"], await KeysAsync(new(Type, "state") { KeyPrefix = "a%" }));
        Assert.Equal([$"b{Long}"], await KeysAsync(new(Type, "state") { KeyPrefix = $"b{Long[..1500]}" }));
    }

    [Fact]
    public async Task A_listing_resumes_after_every_cursor_on_another_silo_and_after_a_clear()
    {
        await WriteAsync("1", "2", "3", $"4{Long}", $"5{Long}", $"6{Long}");
        var all = await _silo.Lister.ListIdsAsync(new(Type, "state")).ToListAsync();
        var other = _cluster.Join(MovePhase.None);

        foreach (var (i, one) in all.Index())
        {
            await other.Storage.SetAsync(one.GrainId, null);
            var rest = await other.Lister.ListIdsAsync(new(Type, "state") { After = one.Cursor }).ToListAsync();
            Assert.Equal(all.Skip(i + 1).Select(next => next.GrainId), rest.Select(next => next.GrainId));
            await other.Storage.SetAsync(one.GrainId, "again");
        }

        Assert.Equal(6, all.Count);
    }

    [Fact]
    public async Task Pages_are_full_and_the_last_one_has_no_next()
    {
        string[] keys = [.. Enumerable.Range(100, 239).Select(i => $"{i}"), Long];
        await WriteAsync(keys);
        var (pages, after) = (new List<GrainStatePage<TestState>>(), default(string));

        do
        {
            pages.Add(await _silo.Lister.ListPageAsync<TestState>(new(Type, "state") { PageSize = 80, After = after }));
            after = pages[^1].Next;
        }
        while (after is not null);

        Assert.Equal([80, 80, 80], pages.Select(page => page.States.Count));
        Assert.Equal(keys, pages.SelectMany(page => page.States).Select(one => one.State.Text));
    }

    [Fact]
    public async Task A_state_that_cannot_be_read_is_reported_in_its_place_and_the_listing_goes_on()
    {
        await WriteAsync("a", "d");
        await PutAsync("b", new GrainStateRecord(false, null, "no state"u8.ToArray()).Encode());
        await PutAsync("c", [99, 0]);

        var states = await _silo.Lister.ListAsync<TestState>(new(Type, "state")).ToListAsync();

        Assert.Equal(["a", "b", "c", "d"], states.Select(one => one.GrainId.Key.ToString()));
        Assert.Equal([false, true, true, false], states.Select(one => one.Failure is not null));
        var failure = Assert.Throws<InvalidDataException>(() => states[1].State);
        Assert.Contains("test/b", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task During_a_move_only_a_query_that_allows_it_gets_the_states_that_have_moved()
    {
        var woken = await _cluster.Old.SetAsync(Storages.NewGrain(), "woken");
        await _cluster.Old.SetAsync(Storages.NewGrain(), "asleep");
        var moving = await _cluster.RollAsync(MovePhase.Prepare, MovePhase.Move);
        await moving.Storage.ActivateAsync(woken);
        await moving.Storage.ActivateAsync(Storages.NewGrain());

        Assert.Throws<InvalidOperationException>(() => moving.Lister.ListIdsAsync(new(Type, "state")));
        var moved = await moving.Lister.ListIdsAsync(new(Type, "state") { AllowIncomplete = true }).ToListAsync();

        Assert.Equal(woken, Assert.Single(moved).GrainId);
    }

    [Fact]
    public async Task A_wrong_query_is_refused_at_once()
    {
        await WriteAsync("a");
        var cursor = (await _silo.Lister.ListIdsAsync(new(Type, "state")).FirstAsync()).Cursor;
        GrainStateQuery[] wrong =
        [
            new(Type, "state") { PageSize = 0 }, new(Type, "state") { PageSize = 10_001 },
            new(Type, "state") { After = "a" }, new(Type, "state") { After = "no cursor!" },
            new(Type, "other") { After = cursor }, new(Type, "state") { After = cursor, KeyPrefix = "b" },
            new(Type, "state") { KeyPrefix = "\ud800" }, new(default(GrainType), "state"),
        ];

        Assert.All(wrong, query => Assert.ThrowsAny<ArgumentException>(() => _silo.Lister.ListIdsAsync(query)));
    }

    [Fact]
    public Task Earlier_pages_are_not_kept() => AssertPagesAreDroppedAsync(20_000);

    [Fact]
    [Trait("Category", "Slow")]
    public Task A_million_states_are_listed_in_the_memory_of_a_page() => AssertPagesAreDroppedAsync(1_000_000);

    private async Task AssertPagesAreDroppedAsync(int count)
    {
        var registers = new EndlessStates(_silo.Client, count);
        var (listed, first) = (0, default(WeakReference));

        await foreach (var one in _cluster.Join(MovePhase.None, registers: registers).Lister
            .ListAsync<TestState>(new(Type, "state")))
        {
            first ??= new WeakReference(one.State);
            Assert.InRange(registers.Returned - ++listed, 0, 1001);
            if (listed == count)
            {
                GC.Collect();
                Assert.False(first.IsAlive);
                Assert.InRange(registers.Pages.Count(page => page.IsAlive), 0, 3);
            }
        }

        Assert.Equal(count, listed);
    }

    private Task<GrainId[]> WriteAsync(params string[] keys) =>
        Task.WhenAll(keys.Select(key => _silo.Storage.SetAsync(GrainId.Create("test", key), key)));

    private Task<Outcome> PutAsync(string key, byte[] value) => _silo.Client.PutAsync(
        GrainStateKey.Of("grains", Storages.ServiceName, GrainId.Create("test", key), "state").Register, value);

    private async Task<List<string>> KeysAsync(GrainStateQuery query) => await _silo.Lister.ListIdsAsync(query)
        .Select(one => Encoding.UTF8.GetString(one.GrainId.Key.AsSpan())).ToListAsync();

    /// <summary>Makes up the pages of many states, each page with a value of its own.</summary>
    private sealed class EndlessStates(IRegisterClient real, int count) : IRegisterClient
    {
        public List<WeakReference> Pages { get; } = [];

        public int Returned { get; private set; }

        public TimeProvider Time => real.Time;

        public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
        {
            var value = new GrainStateRecord(false, null, Storages.Serializer.Serialize(new TestState())).Encode();
            var rows = Enumerable.Range(Returned, Math.Min(query.Limit, count - Returned))
                .Select(i => new ListedRegister(new($"{query.Prefix}{i:d7}/state"), default) { Value = value })
                .ToList();
            Pages.Add(new WeakReference(value));
            Returned += rows.Count;
            return Task.FromResult(new RegisterPage(rows, Returned < count ? rows[^1].Key : null));
        }

        public Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
            real.ExecuteAsync(key, operation, timeout, cancellationToken);

        public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
            real.ReadPossiblyStaleAsync(key, cancellationToken);

        public Exception ToException(RegisterKey key, Outcome outcome) => real.ToException(key, outcome);
    }
}

/// <summary>The lister is a service of a real silo.</summary>
[Collection(SharedDatabasesTests.Name)]
public sealed class SiloListingTests(SharedDatabases databases)
{
    [Fact]
    public async Task A_silo_lists_by_class_or_interface_and_storage_and_activates_nothing()
    {
        SharedDatabases.Need();
        await using var cluster = await StorageCluster.StartAsync(databases.ConnectionStrings, 1, service: true);
        var services = cluster.Silo;
        var (lister, grain) = (services.GetRequiredService<IGrainStateLister>(), GrainId.Create("injected", "a"));
        await services.GetRequiredService<global::Orleans.Storage.IGrainStorage>()
            .WriteStateAsync("text", grain, Storages.NewState("stored"));

        var byClass = await lister.ListAsync<TestState>(new(typeof(InjectedGrain), "text")).SingleAsync();
        var byInterface = await lister.ListIdsAsync(new(typeof(IInjectedGrain), "text") { StorageName = "PubSubStore" })
            .SingleAsync();

        Assert.Equal((grain, "stored", grain), (byClass.GrainId, byClass.State.Text, byInterface.GrainId));
        Assert.Empty(await cluster.Client.GetGrain<IManagementGrain>(0).GetActiveGrains(grain.Type));
        Assert.Equal("stored", await cluster.Client.GetGrain<IInjectedGrain>(grain).GetAsync());
        Assert.Throws<ArgumentException>(() => lister.ListIdsAsync(new(grain.Type, "text") { StorageName = "none" }));
        Assert.Throws<ArgumentException>(() => lister.ListIdsAsync(new(typeof(TestState), "text")));
    }
}
