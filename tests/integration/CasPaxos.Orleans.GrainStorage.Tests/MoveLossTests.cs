using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Storage;
using Orleans.Streams.Core;
using static CasPaxos.Orleans.MovePhase;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>A move handles or refuses the situations in which it would lose a state, or bring one back.</summary>
public sealed class MoveLossTests : IDisposable
{
    private readonly MoveCluster _cluster = new();
    private readonly GrainId _grain = Storages.NewGrain();

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData("outdated")]
    [InlineData(null)]
    public async Task A_move_into_earlier_states_is_refused_until_it_has_a_prefix_of_its_own(string? earlier)
    {
        await _cluster.Old.SetAsync(_grain, "current");
        await _cluster.Registers.Storage().SetAsync(_grain, earlier);

        await AssertRefusedAsync($"{_grain.Key}", () => _cluster.StartAsync(Prepare));

        await _cluster.StartAsync(Prepare, static options => options.KeyPrefix = "own");
        var moving = await _cluster.StartAsync(Move, static options => options.KeyPrefix = "own");
        Assert.Equal("current", await moving.Storage.TextAsync(_grain));
    }

    [Fact]
    public async Task States_that_arrive_in_the_registers_during_Prepare_prevent_the_switch()
    {
        await _cluster.Old.SetAsync(_grain, "current");
        var prepared = await _cluster.StartAsync(Prepare);
        await _cluster.Registers.Storage().SetAsync(_grain, "outdated");

        await AssertRefusedAsync("under 'grains/tests/'", () => _cluster.StartAsync(Move));

        Assert.Equal("current", await prepared.Storage.TextAsync(_grain));
    }

    [Fact]
    public async Task Storages_with_one_prefix_that_began_together_switch_one_after_the_other()
    {
        var other = _cluster.Join(Prepare, name: "other");
        await other.Parts.Gate.AdmitAsync(default);
        await (await _cluster.RollAsync(Prepare, Move)).Storage.SetAsync(_grain, "of the first");
        _cluster.LeaveAll();

        var late = _cluster.Join(Move, name: "other").Parts;
        await late.Watch.StartAsync(default);
        await late.Watch.StopAsync(default);

        Assert.True(late.Gate.HasMoved);
    }

    [Fact]
    public async Task A_source_that_does_not_say_whether_a_state_exists_loses_none()
    {
        _cluster.Old.IsComplete = false;
        var (woken, absent) = (await _cluster.Old.SetAsync(Storages.NewGrain(), "woken"), Storages.NewGrain());
        await _cluster.Old.SetAsync(_grain, "asleep");
        var moving = await _cluster.RollAsync(Prepare, Move);

        Assert.Equal("woken", await moving.Storage.TextAsync(woken));
        var result = await moving.CopyAsync(_grain, absent);

        Assert.Equal((1, 1), (result.Copied, result.Absent));
        var done = (await _cluster.RollAsync(Done)).Storage;
        Assert.Equal(("asleep", null), (await done.TextAsync(_grain), await done.TextAsync(absent)));
    }

    [Theory]
    [InlineData(false, null, false)]
    [InlineData(false, "7", true)]
    [InlineData(true, null, true)]
    public async Task A_state_whose_empty_form_varies_exists_if_such_a_source_has_touched_it(
        bool isReplaced, string? etag, bool exists)
    {
        var state = new SourceState<TestState>(static () => new() { Text = $"{Guid.NewGuid()}" }, Storages.Serializer);

        var seen = await state.ReadAsync(
            one => Task.FromResult((one.State, one.ETag) = (isReplaced ? new TestState() : one.State, etag)));

        Assert.Equal(exists, seen.RecordExists);
    }

    [Fact]
    public async Task The_move_does_not_end_beside_a_silo_that_an_outdated_membership_lacks()
    {
        await (await _cluster.RollAsync(Prepare, Move)).CopyNothingAsync();
        await _cluster.RollAsync(Done);
        _cluster.FreezeMembership();
        var back = _cluster.Join(Move);
        await back.Parts.Gate.AdmitAsync(default);

        await AssertRefusedAsync($"{back.Address} are still in phase Move", () => _cluster.StartAsync(None));
    }

    [Fact]
    public async Task A_silo_that_was_declared_dead_copies_no_state_that_was_deleted_after_the_move()
    {
        await _cluster.Old.SetAsync(_grain, "secret");
        var forgotten = await _cluster.RollAsync(Prepare, Move);
        await forgotten.CopyAsync(_grain);
        var ended = (await _cluster.RollAsync(Done, None)).Storage;
        await ended.SetAsync(_grain, null);

        await AssertRefusedAsync("has ended", () => forgotten.Storage.TextAsync(_grain));

        Assert.Null(await ended.TextAsync(_grain));
    }

    [Fact]
    public async Task The_subscriptions_that_Orleans_has_stored_are_copied_by_the_names_of_their_streams()
    {
        var stream = StreamId.Create("orders", "a/b");
        var made = await WithSubscriptionsAsync(
            _cluster.Old,
            (one, grains) => one.AddSubscription("queue", stream, (GrainReference)grains.GetGrain(_grain)));
        var moving = (await _cluster.RollAsync(Prepare, Move)).Parts;
        var mover = new GrainStateMover(_ => moving, NullLogger.Instance);

        await Assert.ThrowsAsync<ArgumentException>(() => CopyAsync($"{stream.GetNamespace()}"));
        var result = await CopyAsync($"queue/{stream}", "queue/orders/unused");

        Assert.Equal((1, 1), (result.Copied, result.Absent));
        var found = await WithSubscriptionsAsync(
            (await _cluster.RollAsync(Done)).Storage, (one, _) => one.GetSubscriptions("queue", stream));
        Assert.Equal(made.SubscriptionId, Assert.Single(found).SubscriptionId);

        Task<GrainStateCopyResult> CopyAsync(params string[] streams) =>
            mover.CopySubscriptionsAsync("streams", streams.ToAsyncEnumerable());
    }

    private static async Task<T> WithSubscriptionsAsync<T>(
        IGrainStorage storage, Func<IStreamSubscriptionManager, IGrainFactory, Task<T>> use)
    {
        await using var silo = await TestSilo.StartAsync(new()
        {
            Store = new TestStore.Given(),
            Configure = builder => builder.AddStreaming().Services.AddKeyedSingleton("PubSubStore", storage),
        });
        var managers = silo.Get<IStreamSubscriptionManagerAdmin>();
        return await use(
            managers.GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly), silo.Client);
    }

    private static async Task AssertRefusedAsync(string reason, Func<Task> step) => Assert.Contains(
        reason, (await Assert.ThrowsAsync<OrleansConfigurationException>(step)).Message, StringComparison.Ordinal);
}
