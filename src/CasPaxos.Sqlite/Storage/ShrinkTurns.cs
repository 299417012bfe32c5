using CasPaxos.Partitions;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Lets the replicas of a shard shrink their files one at a time, so that the others form a quorum at their usual
/// speed. The turns follow the clock, and need no message. A wrong clock only lets two of them overlap.
/// </summary>
/// <param name="Rank">The place of a store among the replicas, from 0.</param>
/// <param name="Replicas">Their number.</param>
internal readonly record struct ShrinkTurns(int Rank, int Replicas)
{
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(6);

    /// <summary>The rest of a turn is for its checkpoint, and for the differences between the clocks.</summary>
    private static readonly TimeSpan Work = TimeSpan.FromSeconds(4);

    /// <summary>A store that is no member has no turns to keep to.</summary>
    public static ShrinkTurns Of(Configuration? configuration, Guid incarnation) =>
        configuration?.FindSlot(incarnation) is { } slot && configuration.TeamOf(slot).All.ToList() is var replicas
        && replicas.Contains(slot)
            ? new(replicas.IndexOf(slot), replicas.Count)
            : new(Rank: 0, Replicas: 1);

    /// <summary>Returns the time until the store's next turn; zero during a turn.</summary>
    public TimeSpan FindWait(DateTimeOffset now)
    {
        var round = Replicas * Turn.Ticks;
        var sinceTurn = (now.UtcTicks - (Rank * Turn.Ticks)) % round;
        return Replicas == 1 || sinceTurn < Work.Ticks ? TimeSpan.Zero : new TimeSpan(round - sinceTurn);
    }
}
