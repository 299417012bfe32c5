using System.Globalization;
using CasPaxos.Proposers;

namespace CasPaxos.Simulation;

/// <summary>The use of one register. It decides which operations are drawn for the register.</summary>
internal enum Usage
{
    Mixed,
    Counter,
    List,
    Swaps,
    Lifecycle,
    Flips,
}

/// <summary>
/// How often faults occur. Rates are per message or per write. Intervals are means in ticks; 0 for never.
/// </summary>
internal sealed record FaultRates
{
    public double RequestDrop { get; init; }

    /// <summary>For accepts only, in addition to <see cref="RequestDrop"/>.</summary>
    public double AcceptDrop { get; init; }

    public double ReplyDrop { get; init; }

    public double Delay { get; init; }

    public double Duplicate { get; init; }

    public double NotSent { get; init; }

    public double PortTimeout { get; init; }

    public double SlowWrite { get; init; }

    public double FailedWrite { get; init; }

    public long PartitionEvery { get; init; }

    public long AcceptorCrashEvery { get; init; }

    public long ProposerCrashEvery { get; init; }

    public long PauseEvery { get; init; }

    public long DuplicateActivationEvery { get; init; }

    public long ReconfigureEvery { get; init; }

    /// <summary>Between flipped bits in the accepted rows of one slot; see <see cref="Scenario.MayDamage"/>.</summary>
    public long DamageEvery { get; init; }

    /// <summary>Between rows that fail the checksum of their store, and lose their promise (rule M15).</summary>
    public long RowLossEvery { get; init; }
}

/// <summary>The parameters of a run. They depend on the seed and on nothing else.</summary>
internal sealed record Scenario
{
    public const long Millisecond = TimeSpan.TicksPerMillisecond;

    public required int Slots { get; init; }

    public required int PrepareQuorum { get; init; }

    public required int AcceptQuorum { get; init; }

    /// <summary>The votes of each slot; null for one each.</summary>
    public int[]? Weights { get; init; }

    /// <summary>The votes that are left after the loss of any one slot.</summary>
    public int VotesWithoutOne => Weights is null ? Slots - 1 : Weights.Sum() - Weights.Max();

    public required Usage[] Registers { get; init; }

    public required int Nodes { get; init; }

    public required int Clients { get; init; }

    public required int Operations { get; init; }

    public required FaultRates Faults { get; init; }

    public required ProposerSettings Settings { get; init; }

    /// <summary>True if databases are restarted, and one is restored to an earlier state.</summary>
    public bool PutsBack { get; init; }

    /// <summary>True if that state is a copy of the files, which the database can see, and no block snapshot.</summary>
    public bool CopiesFiles { get; init; }

    /// <summary>The databases that promise in memory; null for none.</summary>
    public MemoryPlan? Memory { get; init; }

    /// <summary>A slot that answers every request with an epoch that does not exist; null for none.</summary>
    public int? LyingSlot { get; init; }

    /// <summary>True if acceptors also get requests to erase registers that are not deleted.</summary>
    public bool ErasesLive { get; init; }

    /// <summary>How many attempts of one node may run at a time.</summary>
    public int RoomMax { get; init; } = int.MaxValue;

    /// <summary>True if clients use one name for several operations, by mistake.</summary>
    public bool ReusesNames { get; init; }

    /// <summary>True if most requests claim to be of the sole writer. Safety must not depend on its truth.</summary>
    public bool ClaimsSoleWriter { get; init; }

    /// <summary>True if each node gets values from one store, and summaries from the others.</summary>
    public bool Summarizes { get; init; }

    /// <summary>Longest one-way time of a message that is not delayed by a fault.</summary>
    public required long LatencyMax { get; init; }

    /// <summary>Longest time of a write that is not slow.</summary>
    public required long WriteMax { get; init; }

    /// <summary>Longest extra delay of a duplicated request.</summary>
    public required long CopyDelayMax { get; init; }

    /// <summary>Longest pause of a client between two operations.</summary>
    public required long ThinkMax { get; init; }

    public required long ClientTimeout { get; init; }

    /// <summary>
    /// Longest time from the first try of an operation to its last answer. No try begins that could end later.
    /// </summary>
    public required long RetryWindow { get; init; }

    /// <summary>The share of operations with an unknown outcome that are tried again.</summary>
    public required double RetryChance { get; init; }

    /// <summary>The share of tries that go to two nodes at once.</summary>
    public required double TwinChance { get; init; }

    /// <summary>
    /// The share of changes that are sent again while their first try still runs, with the same position.
    /// </summary>
    public required double FollowChance { get; init; }

    /// <summary>Longest time until such a change is sent again.</summary>
    public required long ResendMax { get; init; }

    /// <summary>
    /// Longest time that such a try needs to reach its node. The register may change in the meantime.
    /// </summary>
    public long DistanceMax { get; init; }

    /// <summary>Longest pause of a node.</summary>
    public required long PauseMax { get; init; }

    /// <summary>The share of operations that go to another node than the operation before.</summary>
    public required double WanderChance { get; init; }

    /// <summary>
    /// The first ballot counter of proposers. 0: zero; 1: random and small; 2: the clock; 3: far apart.
    /// </summary>
    public required int Counters { get; init; }

    /// <summary>Mean time between two attempts to erase a register, in ticks; 0 for never.</summary>
    public required long EraseEvery { get; init; }

    /// <summary>
    /// True if tombstones are erased at once, and not after <see cref="Retention"/>. Safety must not depend on this
    /// time (rule 19). Only the number of retries that get an answer does.
    /// </summary>
    public required bool ErasesAtOnce { get; init; }

    /// <summary>True if all slots but one contain a prepare quorum. Then the rows of one slot may be damaged.</summary>
    public bool MayDamage => PrepareQuorum <= VotesWithoutOne && Faults.ReconfigureEvery == 0;

    /// <summary>
    /// How long a tombstone must stay so that nearly every retry is answered: twice the retry window. A try on a paused
    /// node ends only after the pause, when the node has done the work that fell due.
    /// </summary>
    public long Retention => 2 * (RetryWindow + (IsPaused ? PauseMax + ProposerNode.AwakeMin : 0) + Millisecond);

    private bool IsPaused => Faults.PauseEvery > 0;

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"slots {Slots} ({(Weights is null ? "" : $"weights {string.Join(' ', Weights)}, ")}" +
        $"prepare {PrepareQuorum}, accept {AcceptQuorum}), registers {string.Join(' ', Registers)}, " +
        $"nodes {Nodes}, clients {Clients}, operations {Operations}, think {ThinkMax / Millisecond} ms, " +
        $"timeout {ClientTimeout / Millisecond} ms, retry window {RetryWindow / Millisecond} ms, " +
        $"combine {Settings.CombineMax}, room {RoomMax}, erase every {EraseEvery / Millisecond} ms, {Faults}" +
        $"{(Memory is null ? "" : ", ")}{Memory}");
}
