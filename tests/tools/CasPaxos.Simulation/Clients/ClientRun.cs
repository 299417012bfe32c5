using CasPaxos.Simulation.Clusters;
using Line = (long Time, int Register, string Kind, string Text, string? From, string? To);

namespace CasPaxos.Simulation.Clients;

/// <summary>One seed of the shipped register client, over modelled stores.</summary>
internal static class ClientRun
{
    /// <summary>The seeds from here to the next range have <see cref="WorkloadKind.SlowAttempts"/>.</summary>
    public const long FirstSlowAttempts = 900_000_000;

    /// <summary>The seeds from here to the next range have <see cref="WorkloadKind.LateAnswers"/>.</summary>
    public const long FirstLateAnswers = 950_000_000;

    /// <summary>From this seed on, the loads have the size of a real silo. Such a seed takes seconds.</summary>
    public const long FirstFullSize = 1_000_000_000;

    private static readonly WorkloadKind[] Kinds =
    [
        WorkloadKind.Contention, WorkloadKind.Pauses, WorkloadKind.Distance, WorkloadKind.BusyWriters,
        WorkloadKind.SlowSpell, WorkloadKind.Burst, WorkloadKind.Overload,
        .. Enumerable.Repeat(WorkloadKind.RandomMix, 4), .. Enumerable.Repeat(WorkloadKind.Contention, 9),
    ];

    public static WorkloadKind KindOf(long seed) => seed switch
    {
        >= ChainWriters.FirstSeed and < Duels.FirstSeed => WorkloadKind.Chains,
        >= Duels.FirstSeed and < FirstSlowAttempts => WorkloadKind.Duels,
        >= FirstSlowAttempts and < FirstLateAnswers => WorkloadKind.SlowAttempts,
        >= FirstLateAnswers and < FirstFullSize => WorkloadKind.LateAnswers,
        _ => Kinds[(ulong)seed % (ulong)Kinds.Length],
    };

    public static string WorkloadOf(long seed) =>
        seed >= ClusterRun.FirstSeed ? ClusterRun.WorkloadOf(seed) : $"{KindOf(seed)}";

    /// <summary>Returns a seed, and beside a small one a seed of another range.</summary>
    public static long[] WithClusters(long seed) => (seed % 20) switch
    {
        _ when seed is <= 0 or >= 100_000_000 => [seed],
        1 => [seed, ChainWriters.FirstSeed + (seed / 20)],
        _ => [seed, seed % 2 == 0 ? ClusterRun.SeedOf((seed / 2) - 1) : Duels.FirstSeed + (seed / 2)],
    };

    public static (string? Violation, int Operations, int Unknown, ulong TraceHash) Run(long seed) =>
        Run(new ClientWorld(seed));

    public static (string? Violation, int Operations, int Unknown, ulong TraceHash) Run(ClientWorld world)
    {
        Play(world);
        var unknown = world.History.Count(static one => one.Outcome is Checker.HistoryOutcome.Unknown);
        return (world.Violation, world.History.Count, unknown, world.TraceHash);
    }

    /// <summary>Runs a seed with a trace. The first line describes its workload, and the last one its result.</summary>
    public static (string? Violation, int Culprit, Line[] Lines) Draw(long seed)
    {
        var world = new ClientWorld(seed, isTraced: true);
        var summary = Play(world)();
        world.Note("note", $"{world.History.Count} operations, trace {world.TraceHash:x16}. {summary}");
        return (world.Violation, world.Culprit, [.. world.Lines!]);
    }

    /// <summary>Draws the mix of a seed; null if its workload has none.</summary>
    public static Mix? MixOf(long seed) =>
        seed < ClusterRun.FirstSeed
        && KindOf(seed) is not (WorkloadKind.Contention or WorkloadKind.Chains or WorkloadKind.Duels) and var kind
            ? Mix.Draw(kind, seed, isFullSize: seed >= FirstFullSize)
            : null;

    public static List<SiloCall> Serve(ClientWorld world, Mix mix, bool isControl)
    {
        var silo = new SiloLoad(world, mix, isControl);
        world.Play(silo.RunAsync);
        return silo.Calls;
    }

    /// <returns>Describes the result, beside that of the control.</returns>
    private static Func<string> Play(ClientWorld world)
    {
        if (MixOf(world.Seed) is not { } mix)
        {
            Action<ClientWorld> play = KindOf(world.Seed) switch
            {
                _ when world.Seed >= ClusterRun.FirstSeed => ClusterRun.Play,
                WorkloadKind.Chains => ChainWriters.Play,
                WorkloadKind.Duels => Duels.Play,
                _ => Contention.Play,
            };
            play(world);
            return static () => "";
        }

        world.Note("note", $"{mix}");
        var calls = Serve(world, mix, isControl: false);
        var control = new Lazy<List<SiloCall>>(() => Serve(new ClientWorld(world.Seed), mix, isControl: true));
        world.CheckHistory();
        if (world.Violation is null)
        {
            new LoadJudge(world, mix, calls).Judge(control);
        }

        return () => $"Admission: {Describe(calls)}. First come, first served: {Describe(control.Value)}.";
    }

    private static string Describe(List<SiloCall> calls) => string.Join(
        "; ",
        from call in calls
        group call by call.Kind into kind
        orderby kind.Key
        select $"{kind.Key} {kind.Count(static call => call.Failure is not null)} of {kind.Count()} failed, " +
            $"slowest answer {kind.Max(static call => call.Failure is null ? call.Seconds : 0):0.0} s");
}
