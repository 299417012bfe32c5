using CasPaxos.Changes;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.GrainStorage.Tests;

public interface IAppendingGrain : IGrainWithIntegerKey
{
    Task<string> AppendAsync(string text);
}

/// <summary>Handles no failure, as most grains do.</summary>
public sealed class AppendingGrain([PersistentState("state")] IPersistentState<List<string>> state) : IAppendingGrain
{
    public async Task<string> AppendAsync(string text)
    {
        state.State.Add(text);
        await state.WriteStateAsync();
        return string.Join(' ', state.State);
    }
}

public sealed class LastingDoubtTests
{
    [Fact]
    public async Task A_grain_whose_write_stays_unknown_for_good_begins_again_from_the_stored_state()
    {
        var registers = new LosingClient();
        await using var silo = await StartAsync(registers);
        var grain = silo.Client.GetGrain<IAppendingGrain>(1);
        await grain.AppendAsync("first");

        // An outage alone leaves the activation, with what it has in memory.
        registers.LosesAnswers = true;
        await Assert.ThrowsAsync<GrainStateOutcomeUnknownException>(() => grain.AppendAsync("second"));
        await Assert.ThrowsAsync<GrainStateOutcomeUnknownException>(() => grain.AppendAsync("third"));
        registers.LosesAnswers = false;
        Assert.Equal("first second third fourth", await grain.AppendAsync("fourth"));

        registers.LosesAnswers = true;
        await Assert.ThrowsAsync<GrainStateOutcomeUnknownException>(() => grain.AppendAsync("fifth"));
        registers.LosesAnswers = false;
        var key = ExpiringSilo.KeyOf(grain.GetGrainId());
        var stored = ((Outcome.Applied)await registers.GetAsync(key)).Current.Payload;
        for (var others = 0; others < 100; others++)
        {
            await registers.ExecuteAsync(key, new Change.Put(stored));
        }

        await Assert.ThrowsAsync<GrainStateOutcomeUnknownException>(() => grain.AppendAsync("failed"));
        Assert.Equal("first second third fourth fifth last", await grain.AppendAsync("last"));
    }

    private static Task<TestSilo> StartAsync(IRegisterClient registers) => TestSilo.StartAsync(new()
    {
        Store = new TestStore.Given(),
        Configure = silo => silo.Services.AddSingleton(
            services => Storages.Make(registers, contexts: new(services.GetService<IGrainContextAccessor>))),
    });

    private sealed class LosingClient() : DelegatingRegisterClient(new MemoryCluster().Client())
    {
        public bool LosesAnswers { get; set; }

        public override async Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
        {
            var outcome = await base.ExecuteAsync(key, operation, timeout, cancellationToken);
            return LosesAnswers && operation.Change is Change.CompareAndSwap swap
                ? new Outcome.Unknown(operation.Id, swap.Expected, "No quorum has answered.")
                : outcome;
        }
    }
}
