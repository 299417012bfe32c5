using CasPaxos.Registers.Copies;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>A store compares its rows with one peer after the other.</summary>
public sealed class ComparisonTurnTests
{
    private static readonly Guid First = Guid.NewGuid(), Second = Guid.NewGuid();

    private readonly ManualClock _time = new();

    [Fact]
    public void The_peer_with_the_first_page_keeps_the_turn_until_its_last_page()
    {
        var turn = new ComparisonTurn(_time);

        turn.OnPage(First, isLast: false);
        turn.OnPage(Second, isLast: false);
        Assert.Equal((true, false), (turn.IsFreeFor(First), turn.IsFreeFor(Second)));

        turn.OnPage(First, isLast: true);
        Assert.True(turn.IsFreeFor(Second));
    }

    [Fact]
    public void A_slow_peer_loses_the_turn()
    {
        var turn = new ComparisonTurn(_time);
        turn.OnPage(First, isLast: false);

        _time.Advance(TimeSpan.FromMilliseconds(200));
        turn.OnPage(Second, isLast: false);

        Assert.Equal((false, true), (turn.IsFreeFor(First), turn.IsFreeFor(Second)));
    }
}
