#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;
using Orleans.Journaling;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>Grains that keep a list of numbers. The requests are "add GRAIN NUMBER" and "read GRAIN".</summary>
internal sealed class Numbers<TGrain>(Action<ISiloBuilder> configure) : IFeature
    where TGrain : INumbersGrain
{
    public void Configure(ISiloBuilder silo) => configure(silo);

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        var grain = services.GetRequiredService<IGrainFactory>().GetGrain<TGrain>(Features.Parse(words[1]));
        if (words[0] == "read")
        {
            return string.Join(' ', await grain.ReadAndLeaveAsync());
        }

        await grain.AddAsync(Features.Parse(words[2]));
        return "";
    }
}

public interface INumbersGrain : IGrainWithIntegerKey
{
    Task AddAsync(long number);

    Task<long[]> ReadAndLeaveAsync();
}

public interface IStateNumbersGrain : INumbersGrain;

public interface IJournaledNumbersGrain : INumbersGrain;

public interface IDurableNumbersGrain : INumbersGrain;

[GenerateSerializer]
public sealed record NumberAdded([property: Id(0)] long Number);

[GenerateSerializer]
public sealed class AddedNumbers
{
    [Id(0)]
    public List<long> All { get; } = [];

    public void Apply(NumberAdded added) => All.Add(added.Number);
}

public sealed class StateNumbersGrain([PersistentState("numbers")] IPersistentState<AddedNumbers> numbers)
    : Grain, IStateNumbersGrain
{
    public Task AddAsync(long number)
    {
        numbers.State.All.Add(number);
        return numbers.WriteStateAsync();
    }

    public Task<long[]> ReadAndLeaveAsync()
    {
        DeactivateOnIdle();
        return Task.FromResult<long[]>([.. numbers.State.All]);
    }
}

/// <summary>Tells the campaign if its state is not the sum of its events.</summary>
public sealed class JournaledNumbersGrain(Reporter reporter)
    : JournaledGrain<AddedNumbers, NumberAdded>, IJournaledNumbersGrain
{
    public async Task AddAsync(long number)
    {
        RaiseEvent(new NumberAdded(number));
        await ConfirmEvents();
        await (State.All.Count == Version ? Task.CompletedTask : ComplainAsync($"its version is {Version}"));
    }

    public async Task<long[]> ReadAndLeaveAsync()
    {
        DeactivateOnIdle();
        await RefreshNow();
        long[] state = [.. State.All];
        var events = (await RetrieveConfirmedEvents(0, Version)).Select(static added => added.Number).ToList();
        if (!events.SequenceEqual(state))
        {
            var same = events.Zip(state).TakeWhile(static both => both.First == both.Second).Count();
            await ComplainAsync($"its {events.Count} events differ from index {same} on");
        }

        return state;
    }

    private Task<string> ComplainAsync(string problem) => reporter.TellAsync(
        Features.Journals,
        $"the state of grain {this.GetPrimaryKeyLong()} has {State.All.Count} numbers, but {problem}");
}

public sealed class DurableNumbersGrain([FromKeyedServices("numbers")] IDurableList<long> numbers)
    : DurableGrain, IDurableNumbersGrain
{
    public async Task AddAsync(long number)
    {
        numbers.Add(number);
        await WriteStateAsync();
    }

    public Task<long[]> ReadAndLeaveAsync()
    {
        DeactivateOnIdle();
        return Task.FromResult<long[]>([.. numbers]);
    }
}
