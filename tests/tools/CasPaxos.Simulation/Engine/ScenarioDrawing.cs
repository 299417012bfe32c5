using CasPaxos.Proposers;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>Draws scenarios. Most are small and have few kinds of faults: these find the most errors.</summary>
internal static class ScenarioDrawing
{
    private const long Millisecond = Scenario.Millisecond;

    /// <summary>Draws the scenario of a seed. Values taken from its number do not change other draws.</summary>
    public static Scenario Draw(long seed, SimulationRandom random)
    {
        var scenario = (seed % 16) switch
        {
            13 => Distant(random),
            _ when Restores(seed) => Restoration.Draw(Contended(random), random),
            _ when Reconfigures(seed) => Controller.Draw(General(random), random),
            _ => Draw(random) with { DistanceMax = DistanceOf(seed) },
        };
        scenario = WeightDrawing.Weighs(seed) ? WeightDrawing.Weigh(scenario, random) : scenario;
        return scenario with
        {
            RoomMax = RoomOf(seed),
            Faults = scenario.Faults with
            {
                DamageEvery = scenario.MayDamage ? DamageOf(seed) : 0, RowLossEvery = RowLossOf(seed),
            },
            CopiesFiles = seed % 32 == 20,
            ReusesNames = seed % 32 == 5,
            LyingSlot = LyingSlotOf(seed, scenario),
            ErasesLive = seed % 4 == 3,
            ClaimsSoleWriter = seed % 5 == 2,
            Summarizes = seed % 23 == 11,
            Memory = MemoryPlan.Of(seed),
        };
    }

    /// <summary>
    /// True if the configuration of the cluster is changed. No other seed catches a mutant of such changes.
    /// </summary>
    public static bool Reconfigures(long seed) => seed % 8 == 2;

    /// <summary>True if stores are started from old copies.</summary>
    public static bool Restores(long seed) => seed % 16 == 4;

    /// <summary>In three of every sixteen seeds, bits flip in the rows of one slot.</summary>
    private static long DamageOf(long seed) => seed % 16 is 3 or 8 or 12 ? (1 + (seed / 16 % 10)) * 2 * Millisecond : 0;

    /// <summary>Rows are lost in one of every sixteen seeds. Half of these seeds change the configuration.</summary>
    private static long RowLossOf(long seed) => seed % 32 is 16 or 26 ? (1 + (seed / 32 % 10)) * 5 * Millisecond : 0;

    /// <summary>A slot may lie only if the other slots contain a quorum of each kind.</summary>
    private static int? LyingSlotOf(long seed, Scenario scenario) =>
        seed % 32 == 21 && scenario.MayDamage && scenario.AcceptQuorum <= scenario.VotesWithoutOne
            ? (int)(seed / 32 % scenario.Slots)
            : null;

    /// <summary>Some clients of other scenarios are far away too.</summary>
    private static long DistanceOf(long seed) => seed % 16 == 9 ? (1 + (seed / 16 % 20)) * Millisecond : 0;

    private static Scenario Draw(SimulationRandom random) => random.Between(0, 99) switch
    {
        < 12 => Impatient(random),
        < 24 => Crashing(random),
        < 33 => Echoing(random),
        < 47 => Forsaken(random),
        < 61 => Haunted(random),
        < 72 => Settling(random),
        < 81 => Uneven(random),
        _ => General(random),
    };

    /// <summary>A node may run one attempt at a time, two, or any number.</summary>
    private static int RoomOf(long seed) => seed % 8 is 6 or 7 ? (int)(seed % 8) - 5 : int.MaxValue;

    /// <summary>
    /// Clients give up early and try another node, while accepts of their first try are still on their way. These
    /// accepts must not take effect after the second try was answered.
    /// </summary>
    private static Scenario Impatient(SimulationRandom random)
    {
        var scenario = Contended(random);
        var timeout = random.Between(4, 25) * Millisecond;
        return scenario with
        {
            Registers = [random.Pick<Usage>([Usage.Flips, Usage.Flips, Usage.Lifecycle, Usage.Mixed, Usage.Swaps])],
            Nodes = random.Between(1, 3),
            ClientTimeout = timeout,
            RetryWindow = timeout * random.Between(2, 8),
            RetryChance = random.Pick<double>([0.3, 0.6, 1]),
            WanderChance = 1,
            CopyDelayMax = random.Pick<long>([2, 10]) * Millisecond,
            Faults = new FaultRates
            {
                RequestDrop = random.Pick<double>([0, 0.2, 0.4]),
                ReplyDrop = random.Pick<double>([0, 0.1, 0.3]),
                Delay = random.Pick<double>([0, 0.05]),
                Duplicate = random.Pick<double>([0, 0, 0.5]),
            },
        };
    }

    /// <summary>Creations, deletions and swaps are tried again while paused nodes still hold earlier tries.</summary>
    private static Scenario Settling(SimulationRandom random)
    {
        var scenario = General(random);
        var timeout = random.Between(5, 30) * Millisecond;
        var erases = random.Chance(0.6);
        return scenario with
        {
            Slots = 3,
            PrepareQuorum = 2,
            AcceptQuorum = 2,
            Registers = [random.Pick<Usage>([Usage.Flips, Usage.Flips, Usage.Lifecycle, Usage.Swaps])],
            Nodes = random.Between(2, 4),
            Clients = random.Between(3, 6),
            LatencyMax = Millisecond / 2,
            WriteMax = Millisecond / 4,
            ThinkMax = random.Pick<long>([Millisecond, 20 * Millisecond]),
            ClientTimeout = timeout,
            RetryWindow = timeout * random.Between(2, 6),
            RetryChance = 1,
            FollowChance = random.Pick<double>([0.7, 1]),
            ResendMax = random.Pick<long>([Millisecond / 4, 2 * Millisecond, 8 * Millisecond]),
            WanderChance = 1,
            PauseMax = random.Pick<int>([20, 60]) * Millisecond,
            EraseEvery = erases ? random.Between(5, 40) * Millisecond : 0,
            Faults = scenario.Faults with
            {
                PauseEvery = random.Between(5, 60) * Millisecond,
                AcceptDrop = random.Pick<double>([0, 0.2, 0.4]),
            },
        };
    }

    /// <summary>
    /// Registers are erased as soon as they are deleted, and often only at some slots. So the databases have different
    /// floors, and paused nodes hold tries whose positions are above some of these floors.
    /// </summary>
    private static Scenario Uneven(SimulationRandom random)
    {
        var scenario = Settling(random);
        return scenario with
        {
            Registers = [Usage.Flips, random.Pick<Usage>([Usage.Flips, Usage.Lifecycle])],
            Operations = random.Between(100, 300),
            ThinkMax = random.Pick<long>([1, Millisecond]),
            LatencyMax = Millisecond / 5,
            WriteMax = 1,
            PauseMax = random.Pick<int>([60, 150]) * Millisecond,
            EraseEvery = random.Between(1, 2) * Millisecond,
            ErasesAtOnce = true,
            Faults = new FaultRates
            {
                PauseEvery = random.Between(5, 40) * Millisecond,
                RequestDrop = random.Pick<double>([0.05, 0.15]),
            },
        };
    }

    /// <summary>
    /// A copy of an accept may come after another proposer has adopted the value of the first copy. So the refusal of
    /// the copy does not prove that the accept had no effect.
    /// </summary>
    private static Scenario Echoing(SimulationRandom random)
    {
        var scenario = Contended(random);
        var slots = random.Pick<int>([1, 1, 2]);
        return scenario with
        {
            Slots = slots,
            PrepareQuorum = slots,
            AcceptQuorum = slots,
            Registers = [random.Pick<Usage>([Usage.List, Usage.Mixed])],
            Nodes = random.Between(3, 4),
            Clients = random.Between(4, 6),
            ClientTimeout = random.Between(6, 20) * Millisecond,
            CopyDelayMax = 15 * Millisecond,
            Settings = scenario.Settings with { BackoffThreshold = 0, BackoffBase = TimeSpan.FromMilliseconds(8) },
            Faults = new FaultRates { ReplyDrop = random.Pick<double>([0.2, 0.5]), Duplicate = 0.5 },
        };
    }

    /// <summary>
    /// Rounds often reach only a minority. The next round is then a retry of one of their operations.
    /// </summary>
    private static Scenario Forsaken(SimulationRandom random)
    {
        var scenario = Contended(random);
        var timeout = random.Between(4, 12) * Millisecond;
        return scenario with
        {
            Slots = 3,
            PrepareQuorum = 2,
            AcceptQuorum = 2,
            Registers = [random.Pick<Usage>([Usage.Flips, Usage.Flips, Usage.Lifecycle])],
            Nodes = 3,
            Clients = random.Between(2, 3),
            Operations = random.Between(80, 150),
            ClientTimeout = timeout,
            RetryWindow = (2 * timeout) + (random.Between(2, 10) * Millisecond),
            RetryChance = 0.6,
            TwinChance = 0,
            WanderChance = 1,
            LatencyMax = Millisecond,
            ThinkMax = random.Between(2, 20) * Millisecond,
            WriteMax = Millisecond / 2,
            Settings = scenario.Settings with { PhaseTimeout = TimeSpan.FromMilliseconds(15), CombineMax = 64 },
            Faults = new FaultRates { RequestDrop = 0.05, AcceptDrop = random.Pick<double>([0.45, 0.6]) },
        };
    }

    /// <summary>
    /// Nodes are paused while operations wait in their queues. When the nodes continue, other nodes have done these
    /// operations so long ago that the registers no longer show their ids.
    /// </summary>
    private static Scenario Haunted(SimulationRandom random)
    {
        var scenario = Contended(random);
        var timeout = random.Between(5, 30) * Millisecond;
        return scenario with
        {
            Registers = [random.Pick<Usage>([Usage.List, Usage.List, Usage.Counter, Usage.Mixed, Usage.Flips])],
            Nodes = random.Between(2, 4),
            Clients = random.Between(3, 6),
            Operations = random.Between(80, 150),
            LatencyMax = Millisecond / 5,
            WriteMax = 1,
            ThinkMax = random.Pick<long>([1, Millisecond]),
            ClientTimeout = timeout,
            RetryWindow = timeout * random.Between(1, 6),
            WanderChance = random.Pick<double>([0.3, 1]),
            FollowChance = random.Pick<double>([0.3, 1]),
            ResendMax = random.Between(1, 10) * Millisecond,
            PauseMax = random.Pick<int>([20, 60, 300]) * Millisecond,
            Faults = new FaultRates
            {
                PauseEvery = random.Between(5, 60) * Millisecond,
                ReplyDrop = random.Pick<double>([0, 0, 0.1]),
                AcceptDrop = random.Pick<double>([0, 0, 0.3]),
            },
        };
    }

    /// <summary>
    /// Some tries need so long to reach their node that the register has changed more often than its ids show.
    /// Meanwhile, other tries of the same operations reach other nodes.
    /// </summary>
    private static Scenario Distant(SimulationRandom random)
    {
        var scenario = Haunted(random);
        return scenario with
        {
            Clients = random.Between(4, 8),
            Operations = random.Between(100, 300),
            ThinkMax = 1,
            ClientTimeout = random.Between(20, 60) * Millisecond,
            DistanceMax = random.Between(1, 20) * Millisecond,
            WanderChance = random.Pick<double>([0.05, 0.3, 1]),
            Settings = scenario.Settings with { CombineMax = random.Pick<int>([1, 2, 4, 64]) },
        };
    }

    /// <summary>Acceptors restart again and again while they are used.</summary>
    private static Scenario Crashing(SimulationRandom random) => Contended(random) with
    {
        Faults = new FaultRates
        {
            AcceptorCrashEvery = random.Between(2, 20) * Millisecond,
            AcceptDrop = random.Pick<double>([0, 0.4]),
            RequestDrop = random.Pick<double>([0, 0.1, 0.3]),
            Delay = random.Pick<double>([0, 0.1]),
        },
    };

    /// <summary>Several nodes compete for one register.</summary>
    private static Scenario Contended(SimulationRandom random)
    {
        var scenario = General(random);
        var slots = random.Pick<int>([1, 2, 3, 3, 3]);
        return scenario with
        {
            Slots = slots,
            PrepareQuorum = (slots / 2) + 1,
            AcceptQuorum = (slots / 2) + 1,
            Registers = [random.Pick<Usage>([Usage.List, Usage.Counter, Usage.Mixed, Usage.Lifecycle])],
            Nodes = random.Between(2, 4),
            Operations = random.Between(30, 80),
            LatencyMax = random.Pick<long>([Millisecond / 5, Millisecond]),
            ThinkMax = random.Pick<long>([1, 2 * Millisecond]),
            EraseEvery = 0,
        };
    }

    private static Scenario General(SimulationRandom random)
    {
        var slots = random.Pick<int>([1, 2, 3, 3, 3, 3, 3, 3, 4, 5]);
        var (prepare, accept) = Quorums(random, slots);
        var severity = random.Pick<double>([0, 0.1, 0.2, 0.3, 0.4, 0.6, 1]);
        var erases = random.Chance(0.45);
        var timeout = random.NextDelay(25, erases ? 60 : 400) * Millisecond;
        var window = timeout * (erases ? random.Between(1, 3) : random.Between(1, 6));
        var faults = Faults(random, severity);
        return new Scenario
        {
            Slots = slots,
            PrepareQuorum = prepare,
            AcceptQuorum = accept,
            Registers = Usages(random, erases),
            Nodes = random.Pick<int>([1, 2, 2, 3, 3, 4]),
            Clients = random.Between(2, 6),
            Operations = random.Between(30, 150),
            Faults = faults,
            Settings = Settings(random),
            LatencyMax = random.Pick<long>([Millisecond / 5, Millisecond, 5 * Millisecond]),
            WriteMax = random.Pick<long>([1, Millisecond / 2, 3 * Millisecond]),
            CopyDelayMax = random.Pick<long>([5, 300]) * Millisecond,
            ThinkMax = erases ? window : random.Pick<long>([1, Millisecond, 10 * Millisecond, 50 * Millisecond]),
            ClientTimeout = timeout,
            RetryWindow = window,
            RetryChance = random.Pick<double>([0.3, 0.8, 1, 1]),
            TwinChance = random.Pick<double>([0, 0, 0.05, 0.3]),
            FollowChance = random.Pick<double>([0, 0, 0.3, 1]),
            ResendMax = random.NextDelay(Millisecond, timeout),
            PauseMax = erases ? window / 2 : random.NextDelay(1, 6) * timeout,
            WanderChance = random.Pick<double>([0, 0.05, 0.3, 1]),
            Counters = random.Between(0, 3),
            EraseEvery = erases ? random.NextDelay(10, 200) * Millisecond : 0,
            ErasesAtOnce = random.Chance(0.5),
        };
    }

    public static (int Prepare, int Accept) Quorums(SimulationRandom random, int slots)
    {
        var majority = (slots / 2) + 1;
        if (random.Chance(0.7))
        {
            return (majority, majority);
        }

        var accept = random.Between(1, slots);
        return (random.Between(slots + 1 - accept, slots), accept);
    }

    private static Usage[] Usages(SimulationRandom random, bool erases)
    {
        var usages = new Usage[random.Pick<int>([1, 1, 1, 2, 3])];
        for (var i = 0; i < usages.Length; i++)
        {
            usages[i] = erases
                ? random.Pick<Usage>([Usage.Lifecycle, Usage.Lifecycle, Usage.Mixed])
                : random.Pick<Usage>([Usage.Mixed, Usage.Counter, Usage.List, Usage.Swaps, Usage.Lifecycle]);
        }

        return usages;
    }

    private static FaultRates Faults(SimulationRandom random, double severity)
    {
        // Each kind of fault is on or off by itself, so that seeds differ in the kinds, not only in the rates.
        double Rate(double most) => random.Chance(0.5) ? Math.Min(0.5, severity * most * random.NextDouble()) : 0;
        long Every(long least, long most) =>
            severity > 0 && random.Chance(0.4) ? (long)(random.NextDelay(least, most) * Millisecond / severity) : 0;
        return new FaultRates
        {
            RequestDrop = Rate(0.2),
            ReplyDrop = Rate(0.2),
            Delay = Rate(0.2),
            Duplicate = Rate(0.2),
            NotSent = Rate(0.1),
            PortTimeout = Rate(0.5),
            SlowWrite = Rate(0.1),
            FailedWrite = Rate(0.1),
            PartitionEvery = Every(20, 500),
            AcceptorCrashEvery = Every(20, 500),
            ProposerCrashEvery = Every(10, 500),
            PauseEvery = Every(20, 500),
            DuplicateActivationEvery = Every(20, 500),
            ReconfigureEvery = Every(50, 1000),
        };
    }

    private static ProposerSettings Settings(SimulationRandom random) => new()
    {
        PhaseTimeout = TimeSpan.FromMilliseconds(random.Pick<int>([15, 30, 80])),
        StragglerTimeout = TimeSpan.FromMilliseconds(random.Pick<int>([1, 5, 15])),
        BackoffThreshold = random.Between(0, 2),
        BackoffBase = TimeSpan.FromMilliseconds(random.Pick<int>([1, 2, 4])),
        BackoffMax = TimeSpan.FromMilliseconds(random.Pick<int>([16, 64])),
        CombineMax = random.Pick<int>([1, 2, 4, 64, 64]),
        QueueMax = random.Pick<int>([2, 4096, 4096, 4096]),
        RecentIdsMin = RecentOperations.IdsMin, // Few, because lost ids make the difficult cases.
    };
}
