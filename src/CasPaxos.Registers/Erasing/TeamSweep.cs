namespace CasPaxos.Registers.Erasing;

/// <summary>What one sweep of a team has seen so far. After an outage, the sweep goes on from here.</summary>
/// <param name="Next">Its next page.</param>
/// <param name="TombstoneAge">How long it keeps tombstones.</param>
/// <param name="Promises">The rows that hold only a promise.</param>
/// <param name="Laggards">The registers that some acceptors lack.</param>
/// <param name="Tombstones">The deleted registers.</param>
internal sealed record TeamSweep(
    ListQuery Next, TimeSpan TombstoneAge, PromiseSweep Promises, RepairSweep Laggards, TombstoneSweep Tombstones)
{
    private const int FailuresMax = 6;

    /// <summary>How often the next page has failed.</summary>
    public int Failures { get; init; }

    /// <summary>A page that always fails must not keep sweeps from the keys before it.</summary>
    public bool MayGoOn => Failures < FailuresMax;

    public TeamSweep At(ListQuery page) => page == Next ? this : this with { Next = page, Failures = 0 };
}
