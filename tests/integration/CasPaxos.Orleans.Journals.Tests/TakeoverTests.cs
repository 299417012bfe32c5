using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing.LogStorage;
using Orleans.EventSourcing.StateStorage;
using Orleans.Storage;
using static CasPaxos.Orleans.Journals.Tests.Tallies;

namespace CasPaxos.Orleans.Journals.Tests;

/// <summary>Orleans' own providers store a grain's events, and then ours gets the grain.</summary>
[Collection(nameof(JournalSilos))]
public sealed class TakeoverTests(JournalSilos silos)
{
    private readonly string _key = JournalSilos.NewKey();

    [Theory]
    [InlineData("Json")]
    [InlineData("Binary")]
    [InlineData("Lenient")]
    public async Task The_events_of_LogStorage_are_taken_over_once(string serializer)
    {
        var grain = await StoredByAsync("LogStorage", serializer);

        await grain.AddAsync(3);

        Assert.Equal(Range(0, 4), (await grain.ReactivateAsync()).Numbers);
        Assert.Equal(Range(0, 4), await grain.RetrieveAsync(0, 4));
    }

    [Theory]
    [InlineData("Json")]
    [InlineData("Binary")]
    [InlineData("Lenient")]
    public async Task The_state_and_version_of_StateStorage_are_taken_over(string serializer)
    {
        var grain = await StoredByAsync("StateStorage", serializer);

        await grain.AddAsync(Range(3, 200));
        await JournalSilos.SnapshotAsync(JournalSilos.LogOf(silos.Registers, grain), 201);

        var seen = await grain.ReactivateAsync();
        Assert.Equal((203, 0), (seen.Version, seen.Applied));
        Assert.Equal([3, 4], await grain.RetrieveAsync(3, 5));
        await Assert.ThrowsAsync<NotSupportedException>(() => grain.RetrieveAsync(2, 5));
        silos.Providers[_key] = "next version";
        Assert.Equal(Range(0, 203), (await grain.ReactivateAsync()).Numbers);
    }

    [Fact]
    public async Task Two_activations_that_take_over_at_once_do_it_once()
    {
        await StoreAsync([.. Range(0, 3000).Select(number => new Counted { Number = number })]);

        await Task.WhenAll(silos.First.Tally(_key).AddAsync(3000), silos.Second.Tally(_key).AddAsync(3000));

        var seen = await silos.First.Tally(_key).ReactivateAsync();
        Assert.Equal([.. Range(0, 3001), 3000], seen.Numbers);
    }

    [Theory]
    [InlineData("LogStorage")]
    [InlineData("StateStorage")]
    public async Task A_clear_deletes_the_old_record_and_not_even_a_new_one_returns(string provider)
    {
        var grain = await StoredByAsync(provider, "Json");

        await grain.ClearAsync();

        silos.Providers[_key] = provider;
        Assert.Empty((await grain.ReactivateAsync()).Numbers);
        await grain.AddAsync(9);
        silos.Providers.TryRemove(_key, out _);
        Assert.Empty((await grain.ReactivateAsync()).Numbers);
    }

    // Rule 52
    [Fact]
    public async Task A_forgotten_grain_does_not_take_a_record_over_again_and_clears_one_that_is_left()
    {
        var grain = await StoredByAsync("LogStorage", "Json");
        var forget = new Forget(
            [new ForgetPlan(silos.Registers, new GrainKeys("s", grain.GetGrainId()))],
            static refusal => new InvalidOperationException(refusal));

        var report = await forget.ApplyAsync(static () => Task.FromResult(new DeactivatedSilos(1, [])), default);
        await StoreAsync([new Counted { Number = 7 }]); // As if it were in a storage of another provider.
        await grain.AddAsync(8); // The activation from before is still there.

        Assert.Equal(["events", $"state {typeof(JsonTallyGrain)}"], report.Changes.Select(static one => one.What));
        Assert.Equal([8], (await grain.ReactivateAsync()).Numbers);
        silos.Providers[_key] = "LogStorage";
        Assert.Empty((await grain.ReactivateAsync()).Numbers);
    }

    // The limit and the remedy that docs/forgetting.md states.
    [Fact]
    public async Task A_grain_without_a_log_gets_its_marker_only_after_it_has_taken_a_foreign_record_over()
    {
        var grain = silos.First.Tally(_key);
        var forget = new Forget(
            [new ForgetPlan(silos.Registers, new GrainKeys("s", grain.GetGrainId()))],
            static refusal => new InvalidOperationException(refusal));

        Assert.Empty((await ForgetAsync()).Changes);
        await StoreAsync([new Counted { Number = 7 }]); // As if it were in a storage of another provider.
        Assert.Equal([7], (await grain.LookAsync()).Numbers);

        Assert.Contains("events", (await ForgetAsync()).Changes.Select(static one => one.What));
        await StoreAsync([new Counted { Number = 7 }]);
        Assert.Empty((await grain.ReactivateAsync()).Numbers);

        Task<ForgetReport> ForgetAsync() =>
            forget.ApplyAsync(static () => Task.FromResult(new DeactivatedSilos(1, [])), default);
    }

    [Fact]
    public async Task A_log_with_an_unreadable_event_is_not_mistaken_for_an_empty_state()
    {
        var grain = silos.First.Tally(_key, "Lenient");
        var record = new LogStateWithMetaDataAndETag<string> { State = { Log = ["no event of this grain"] } };
        await silos.First.Services.GetRequiredKeyedService<IGrainStorage>("lenient")
            .WriteStateAsync(typeof(LenientTallyGrain).FullName!, grain.GetGrainId(), record);

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => grain.LookAsync());

        Assert.Contains("cannot be taken over", $"{failure}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_state_that_cannot_be_read_is_not_mistaken_for_an_empty_log()
    {
        var grain = silos.First.Tally(_key, "Lenient");
        var record = new GrainStateWithMetaDataAndETag<List<int>>([1]) { State = { GlobalVersion = 1 } };
        await silos.First.Services.GetRequiredKeyedService<IGrainStorage>("lenient")
            .WriteStateAsync(typeof(LenientTallyGrain).FullName!, grain.GetGrainId(), record);

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => grain.LookAsync());

        Assert.Contains("cannot be taken over", $"{failure}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_event_that_would_lose_a_field_stops_a_takeover()
    {
        var grain = silos.First.Tally(_key, "Binary");
        silos.Providers[_key] = "LogStorage";
        await grain.RaiseAsync(new Secretive { Secret = 1 });

        var failure = await Assert.ThrowsAnyAsync<Exception>(() =>
        {
            silos.Providers.TryRemove(_key, out _);
            return silos.Second.Tally(_key, "Binary").LookAsync();
        });

        Assert.Contains("Secretive.Secret", $"{failure}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_field_that_the_old_storage_has_not_kept_either_does_not_stop_a_takeover()
    {
        await StoreAsync([new Stamped { Number = 7 }]);

        Assert.Equal([7], (await silos.First.Tally(_key).LookAsync()).Numbers);
    }

    [Fact]
    public async Task A_state_is_taken_over_from_a_storage_that_is_moving_in()
    {
        await StoredByAsync("StateStorage", "Lenient");
        var members = Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid()]);
        var store = new MemoryAcceptor(members.Incarnations[0], members);
        await (await StartAsync(MovePhase.Prepare)).DisposeAsync();

        await using var moving = await StartAsync(MovePhase.Move);

        Assert.Equal([0, 1, 2], (await moving.Tally(_key, "Lenient").LookAsync()).Numbers);

        Task<TestSilo> StartAsync(MovePhase phase) =>
            JournalSilos.StartSiloAsync(new RegisterClient(members, [store]), silo => silo
                .AddCasPaxosLogConsistencyProvider(nameof(JournalSilos.Providers))
                .AddCasPaxosGrainStorage("lenient", options =>
                {
                    (options.MoveFrom, options.MovePhase) = ("old", phase);
                    options.GrainStorageSerializer = new JournalSilos.LenientSerializer();
                })
                .Services.AddKeyedSingleton("old", silos.First.GetRequiredKeyedService<IGrainStorage>("lenient")));
    }

    private Task StoreAsync(List<Counted> events) => silos.First.Services.GetRequiredService<IGrainStorage>()
        .WriteStateAsync(
            typeof(JsonTallyGrain).FullName!,
            silos.First.Tally(_key).GetGrainId(),
            new LogStateWithMetaDataAndETag<Counted> { State = { Log = events } });

    private async Task<ITallyGrain> StoredByAsync(string provider, string serializer)
    {
        var grain = silos.First.Tally(_key, serializer);
        silos.Providers[_key] = provider;
        await grain.AddAsync(0, 1, 2);
        silos.Providers.TryRemove(_key, out _);
        Assert.Equal(3, (await grain.ReactivateAsync()).Version);
        return grain;
    }
}
