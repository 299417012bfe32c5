using Orleans.EventSourcing;

namespace CasPaxos.Bench;

public interface ILedgerGrain : IGrainWithStringKey
{
    /// <summary>Raises events of 256 characters, and confirms them together.</summary>
    Task AddAsync(int events);

    /// <summary>Returns the number of events that the state has counted, and ends the activation.</summary>
    Task<int> CountAndLeaveAsync();
}

[GenerateSerializer]
public sealed record Posting([property: Id(0)] string Text);

[GenerateSerializer]
public sealed class LedgerState
{
    [Id(0)]
    public int Count { get; set; }
}

/// <summary>An ordinary journaled grain, on the default provider of its silo.</summary>
public sealed class LedgerGrain : JournaledGrain<LedgerState, Posting>, ILedgerGrain
{
    public Task AddAsync(int events)
    {
        RaiseEvents(Enumerable.Range(0, events).Select(_ => new Posting(Random.Shared.GetHexString(256))));
        return ConfirmEvents();
    }

    public Task<int> CountAndLeaveAsync()
    {
        DeactivateOnIdle();
        return Task.FromResult(State.Count);
    }

    protected override void TransitionState(LedgerState state, Posting @event) => state.Count++;
}
