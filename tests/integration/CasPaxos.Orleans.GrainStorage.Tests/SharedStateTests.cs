using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

public interface IHotAndColdGrain : IGrainWithStringKey
{
    Task<string?> ReadColdAsync();

    Task WriteHotAsync(string text);

    Task WriteColdAsync(string text);

    Task ClearHotAsync();

    Task EndAsync();
}

/// <summary>A grain has states of one name in two storages.</summary>
public sealed class SharedStateTests : IAsyncLifetime
{
    private readonly RecordingLogger _log = new();
    private TestSilo _silo = null!;

    private List<string> Told =>
        [.. _log.Ids.Zip(_log.Messages).Where(one => one.First == 4018).Select(one => one.Second)];

    [Fact]
    public async Task The_first_activation_names_both_storages_and_so_does_the_conflict()
    {
        var grain = await StartAsync(coldPrefix: "grains");

        await grain.ReadColdAsync();
        var told = Assert.Single(Told);
        await grain.WriteHotAsync("hot");
        var conflict = await Assert.ThrowsAsync<InconsistentStateException>(() => grain.WriteColdAsync("cold"));

        Assert.All(
            [told, conflict.Message], text => Assert.Matches("'(hot|cold)' and '(hot|cold)' keep.*KeyPrefix", text));
        Assert.DoesNotContain("another activation", conflict.Message);
        Assert.DoesNotContain(4001, _log.Ids);

        // The conflict ends the activation. The next one reads the state where it has always been.
        await Eventually.HoldsAsync(async () => await grain.ReadColdAsync() == "hot");
        Assert.Single(Told);
    }

    [Fact]
    public async Task Only_the_first_writer_changes_the_state_also_in_later_activations()
    {
        var grain = await StartAsync(coldPrefix: "grains");
        await grain.WriteColdAsync("first");

        foreach (var change in new[] { () => grain.WriteHotAsync("hot"), grain.ClearHotAsync })
        {
            await grain.EndAsync();
            var refusal = await Assert.ThrowsAsync<InconsistentStateException>(change);
            Assert.Matches("by storage 'hot', because storage 'cold' writes it.*KeyPrefix", refusal.Message);
        }

        await grain.EndAsync();
        await grain.WriteColdAsync("second");
        await grain.EndAsync();
        Assert.Equal("first second", await grain.ReadColdAsync());
    }

    [Fact]
    public async Task Another_prefix_keeps_the_states_apart_and_other_names_or_grains_cause_no_event()
    {
        var grain = await StartAsync(coldPrefix: "cold");
        var third = _silo.GetRequiredKeyedService<IGrainStorage>("third");
        var other = GrainId.Create(grain.GetGrainId().Type, IdSpan.Create("b"));

        await grain.WriteHotAsync("hot");
        await grain.WriteColdAsync("cold");
        await third.ReadStateAsync("twin", other, new GrainState<List<string>>());

        Assert.Equal("cold", await grain.ReadColdAsync());
        Assert.Empty(Told);
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _silo.DisposeAsync();
        _log.Dispose();
    }

    private async Task<IHotAndColdGrain> StartAsync(string coldPrefix)
    {
        _silo = await TestSilo.StartAsync(new()
        {
            Store = new TestStore.Memory(),
            Log = _log,
            Configure = silo => silo.AddCasPaxosGrainStorage("hot").AddCasPaxosGrainStorage("third")
                .AddCasPaxosGrainStorage("cold", options => options.KeyPrefix = coldPrefix),
        });
        return _silo.Client.GetGrain<IHotAndColdGrain>("a");
    }
}

public sealed class HotAndColdGrain(
    [PersistentState("twin", "hot")] IPersistentState<List<string>> hot,
    [PersistentState("twin", "cold")] IPersistentState<List<string>> cold,
    [PersistentState("other", "third")] IPersistentState<List<string>> third) : Grain, IHotAndColdGrain
{
    public Task<string?> ReadColdAsync() => Task.FromResult<string?>(string.Join(' ', cold.State.Concat(third.State)));

    public Task ClearHotAsync() => hot.ClearStateAsync();

    public Task EndAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task WriteHotAsync(string text) => WriteAsync(hot, text);

    public Task WriteColdAsync(string text) => WriteAsync(cold, text);

    private static Task WriteAsync(IPersistentState<List<string>> state, string text)
    {
        state.State.Add(text);
        return state.WriteStateAsync();
    }
}
