namespace CasPaxos.Simulation.Clients;

/// <summary>What a seed simulates.</summary>
internal enum WorkloadKind
{
    Contention,
    Pauses,
    Distance,
    BusyWriters,
    SlowSpell,
    Burst,
    Overload,
    RandomMix,
    SlowAttempts,
    Chains,
    Duels,
    LateAnswers,
}

/// <summary>The load of one silo, and what happens to it. Times are in seconds, and rates in calls a second.</summary>
internal sealed record Mix(WorkloadKind Kind, StoreCosts Costs, int AttemptsMax)
{
    public long MemoryBytes { get; init; } = 8L << 30;

    public bool HasSmallHeap => MemoryBytes < 8L << 30;

    /// <summary>The fixed limit of the grain storage; null for its default.</summary>
    public double? Timeout { get; init; }

    /// <summary>True if acceptor grains carry the requests.</summary>
    public bool HasGrains { get; init; } = true;

    /// <summary>The share of the visits that activate a second grain.</summary>
    public double TwoGrainShare { get; init; }

    /// <summary>How often a visit writes each grain that it has activated.</summary>
    public int Writes { get; init; }

    /// <summary>The visits that the stores can serve in a second beside other calls; 0 if it is not known.</summary>
    public double Capacity { get; init; }

    /// <summary>The rates of visits, one after the other. The load ends with the last.</summary>
    public (double Seconds, double Rate)[] Phases { get; init; } = [];

    public (double At, int Visits)[] Bursts { get; init; } = [];

    /// <summary>The active grains that write in a loop.</summary>
    public int BusyWriters { get; init; }

    /// <summary>The writes of active grains that come at random times.</summary>
    public double WriteRate { get; init; }

    /// <summary>By how much all replicas answer late in a spell.</summary>
    public double Lateness { get; init; } = 0.6;

    /// <summary>The times at which the network forgets all connections.</summary>
    public double[] Losses { get; init; } = [];

    /// <summary>All replicas answer late.</summary>
    public (double At, double Seconds)[] Spells { get; init; } = [];

    /// <summary>All disks do nothing.</summary>
    public (double At, double Seconds)[] Stalls { get; init; } = [];

    /// <summary>The silo's process does nothing.</summary>
    public (double At, double Seconds)[] Pauses { get; init; } = [];

    /// <summary>Draws a mix.</summary>
    /// <param name="kind">Any but <see cref="WorkloadKind.Contention"/>.</param>
    /// <param name="seed">The seed.</param>
    /// <param name="isFullSize">
    /// True for the rates of a real silo. Otherwise the rates, the disks and the limit of attempts are about 16 times
    /// smaller. Calls then wait as long, and the seed is much cheaper.
    /// </param>
    public static Mix Draw(WorkloadKind kind, long seed, bool isFullSize)
    {
        var (random, scale) = (new SimulationRandom(~seed), isFullSize ? 16 : 1);
        double Any(double least, double most) => Math.Round(least + ((most - least) * random.NextDouble()), 2);
        var database = new Mix(kind, new(Trip: 0.002, Commit: 0.002, Write: 0.0001), isFullSize ? 1024 : 8);
        var slowDisk = database with { Costs = new(Trip: 0.0005, Commit: 0.02, Write: 0.06 / scale) };
        return kind switch
        {
            WorkloadKind.Pauses => database with
            {
                Costs = database.Costs with { Trip = 0.04 },
                Writes = 1,
                Phases = [(25, 10 * scale)],
                Pauses = [(Any(1, 3), Any(5, 9)), (Any(14, 16), Any(1, 9))],
            },
            WorkloadKind.Distance => database with
            {
                Costs = database.Costs with { Trip = Any(0.08, 0.25) },
                AttemptsMax = 1024,
                Phases = [(5, 0)],
                WriteRate = isFullSize ? 200 : 40,
            },
            WorkloadKind.BusyWriters => slowDisk with
            {
                BusyWriters = random.Between(12, 60) * scale,
                Phases = [(10, 0), (50, Any(0.6, 2) * 15 * scale)],
                Stalls = [(Any(12, 20), Any(2, 3))],
            },
            WorkloadKind.SlowSpell => database with
            {
                HasGrains = random.Chance(0.5),
                Phases = [(28, 25 * scale)],
                Spells = [(2, Any(18, 24))],
            },
            WorkloadKind.SlowAttempts => database with
            {
                Costs = database.Costs with { Trip = Any(1.5, 2) },
                AttemptsMax = 64,
                HasGrains = false,
                Writes = random.Pick(0, 1),
                BusyWriters = random.Between(2, 8),
                Phases = [(60, 8), (30, 100)], // The first one lets admission learn how long attempts take.
            },
            WorkloadKind.LateAnswers => database with
            {
                AttemptsMax = 1024,
                HasGrains = random.Chance(0.5),
                Phases = [(60, 0)],
                WriteRate = 5,
                Lateness = Any(1.3, 4),
                Spells = [(Any(1, 3), Any(10, 25))],
                Losses = [Any(45, 50)],
            },
            _ => DrawOnCapacity(slowDisk, random, scale, seed, Any),
        };
    }

    public override string ToString() =>
        $"{Kind}: {Costs}, {AttemptsMax} attempts, {MemoryBytes} bytes of memory, grains {HasGrains}, " +
        $"{TwoGrainShare:P0} of the visits with two grains, {Writes} writes each, capacity {Capacity:0.#}, " +
        $"timeout {(Timeout is null ? "default" : $"{Timeout}")}, " +
        $"phases {string.Join(' ', Phases.Select(static one => $"({one.Seconds}, {one.Rate:0.#})"))}, " +
        $"bursts {string.Join(' ', Bursts)}, {BusyWriters} busy writers, {WriteRate:0.#} other writes a second, " +
        $"spells {string.Join(' ', Spells)}, stalls {string.Join(' ', Stalls)}, pauses {string.Join(' ', Pauses)}";

    /// <summary>Draws stores and visits, measures their capacity, and then draws a load in proportion to it.</summary>
    private static Mix DrawOnCapacity(
        Mix mix, SimulationRandom random, int scale, long seed, Func<double, double, double> any)
    {
        mix = mix with
        {
            Costs = random.Chance(0.6)
                ? new(Trip: 0.0005, Commit: 0.003, Write: 0.02 / scale, ColdRead: 0.08 / scale)
                : mix.Costs with { Request = 0.03 / scale },
            TwoGrainShare = random.Pick(0, 0.5, 0.5, 1),
            Writes = random.Pick(0, 1, 1, 2),
        };
        var writeShare = mix.Kind == WorkloadKind.Burst ? 0 : random.Pick(0, 0.02, 0.1, 0.25);
        mix = mix with { WriteRate = writeShare / (mix.Costs.Write + Math.Max(mix.Costs.Request, mix.Costs.ColdRead)) };
        var capacity = SiloLoad.MeasureCapacity(mix, seed);
        mix = mix with { Capacity = capacity };
        return mix.Kind switch
        {
            WorkloadKind.Burst => mix with
            {
                MemoryBytes = random.Pick(256 << 10, 8L << 30) * scale * scale,
                Phases = [(2, 0)],
                Bursts = [(1, (int)(any(8, 20) * capacity))],
            },
            WorkloadKind.Overload => mix with
            {
                Phases = [(45, 3 * capacity), (70, capacity / 3)],
                Timeout = AnyTimeout(),

                // With two grains in every visit, a small heap misses the judge's bounds; see the capacity page.
                MemoryBytes = mix.TwoGrainShare < 1 && random.Chance(0.25)
                    ? random.Pick(4L << 20, 12L << 20) * scale
                    : mix.MemoryBytes,
            },
            _ => mix with
            {
                Phases = [(any(5, 20), any(0, 1) * capacity), (any(5, 25), any(0, 1.8) * capacity), (20, capacity / 2)],
                Bursts = random.Chance(0.5) ? [(any(0, 25), (int)(any(1, 15) * capacity))] : [],
                BusyWriters = random.Pick(0, 0, 4, 20, 80) * scale,
                Spells = random.Chance(0.3) ? [(any(0, 20), any(3, 25))] : [],
                Stalls = random.Chance(0.3) ? [(any(0, 30), any(0.5, 2))] : [],
                Timeout = AnyTimeout(),
            },
        };

        double? AnyTimeout() => random.Chance(0.25) ? random.Pick(6, 10) : null;
    }
}
