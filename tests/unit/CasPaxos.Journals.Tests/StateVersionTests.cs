using CasPaxos.Orleans.Storage;
using Orleans.EventSourcing;

namespace CasPaxos.Journals.Tests;

/// <summary>A journal applies no upgrades, so a version on its classes must not pass silently.</summary>
public sealed class StateVersionTests
{
    [Theory]
    [InlineData(typeof(Journaled<Versioned, object>))]
    [InlineData(typeof(Journaled<object, Versioned>))]
    public void A_journaled_grain_with_a_version_is_refused(Type grain) =>
        Assert.StartsWith("Versioned has a [StateVersion]", StateClass.FindProblemOfGrain(grain));

    [Fact]
    public void A_journaled_grain_without_one_runs() =>
        Assert.Null(StateClass.FindProblemOfGrain(typeof(Journaled<object, object>)));

    [StateVersion(2)]
    private sealed class Versioned;

    private abstract class Journaled<TState, TEvent> : JournaledGrain<TState, TEvent>
        where TState : class, new()
        where TEvent : class;
}
