namespace CasPaxos.Simulation.Clients;

/// <summary>Judges what the callers of a silo have got: progress, fairness and cost (rule 24).</summary>
internal sealed class LoadJudge(ClientWorld world, Mix mix, List<SiloCall> calls)
{
    private const double GoodputMin = 0.7;

    private const double NormalSeconds = 8;

    private readonly List<SiloCall> _failed = calls.FindAll(static call => call.Failure is not null);

    /// <summary>If first come, first served answers every call of a grain within so long, none may fail.</summary>
    private double PromisedSeconds => mix.Timeout / 3 ?? 15;

    /// <summary>
    /// After an overload, its late activations are gone within 30 s, and the rest within 15 s more. The second grain of
    /// a late call can wait for 30 s too. The line for memory knows no second grains, so these waits can be used up
    /// before the call is served.
    /// </summary>
    private double RecoverySeconds => mix.TwoGrainShare == 0 ? 45 : mix.HasSmallHeap ? 60 + NormalSeconds : 60;

    /// <summary>Returns the answered visits of an overload, over those that the stores could have served.</summary>
    public static double GoodputOf(Mix mix, List<SiloCall> calls) =>
        calls.Count(call => call is { Kind: CallKind.Visit, Failure: null } && call.Ended <= mix.Phases[0].Seconds)
        / (mix.Capacity * mix.Phases[0].Seconds);

    /// <summary>Returns the seconds from the end of an overload until all new calls are normal.</summary>
    public static double RecoveryOf(Mix mix, List<SiloCall> calls) => calls
        .Where(static call => call.Failure is not null || call.Seconds > NormalSeconds)
        .Select(call => call.Began - mix.Phases[0].Seconds).Append(0).Max();

    /// <param name="control">The calls of the same mix, served first come, first served.</param>
    public void Judge(Lazy<List<SiloCall>> control)
    {
        if (mix.Kind == WorkloadKind.SlowAttempts)
        {
            JudgeWrites(); // No call could end within the bounds of time below.
            return;
        }

        var ofGrains = _failed.FindAll(static call => call.IsOfGrain);
        if (mix.Kind == WorkloadKind.LateAnswers)
        {
            Object(ofGrains, "although each answer has come within 4 s, or a new connection at once");
            return;
        }

        if (mix.Kind is not (WorkloadKind.Overload or WorkloadKind.RandomMix))
        {
            Object(ofGrains, $"in the workload {mix.Kind}, which the stores can serve");
        }

        Object(ofGrains.Where(call => call.Seconds < PromisedSeconds), "long before its deadline");
        if (ofGrains is not [] && control.Value.TrueForAll(
            call => !call.IsOfGrain || (call.Failure is null && call.Seconds <= PromisedSeconds)))
        {
            Object(ofGrains, $"but first come, first served answers every call within {PromisedSeconds:0.#} s");
        }

        JudgeStarvation();
        if (mix.Kind == WorkloadKind.Overload)
        {
            JudgeOverload();
        }
        else if (mix.Kind == WorkloadKind.Distance)
        {
            JudgeDistance();
        }
    }

    private void JudgeStarvation()
    {
        // A fault can outlast a short timeout. And with little memory, reads wait for it behind the writes of grains.
        Object(
            _failed.Where(call => !call.IsOfGrain
                && (call.Kind == CallKind.Heartbeat || mix.MemoryBytes >= 1 << 30)
                && !mix.Spells.Concat(mix.Stalls).Any(one => call.Ended > one.At && call.Began < one.At + one.Seconds)),
            "although its class asks for very few turns");

        // A call that has got all its turns has not starved, even if its caller has left. And on these slow disks, a
        // short timeout can be over before each class has had its turn.
        var shed = _failed.Where(static call => call is { IsOfGrain: true, Failure: not SiloLoad.CallerHasLeft });
        foreach (var kind in shed.GroupBy(static call => call.Kind))
        {
            double[] ends = [.. calls.Where(one => one.Kind == kind.Key).SelectMany(ServedAt).Order()];
            Object(
                kind.Where(call => Array.BinarySearch(ends, call.Began) is < 0 and var next
                    && (~next == ends.Length || ends[~next] > Math.Max(call.Ended, call.Began + NormalSeconds))),
                "and its whole class has starved meanwhile");
        }
    }

    /// <summary>A short timeout is over before a whole visit could end, so its activations count then.</summary>
    private IReadOnlyList<double> ServedAt(SiloCall call) =>
        mix.Timeout is not null && call.Kind == CallKind.Visit ? call.Activations
        : call.Failure is null ? [call.Ended]
        : [];

    private void JudgeWrites() =>
        Object(_failed.Where(static call => call.Kind == CallKind.Write), "but only activations should be shed");

    private void JudgeOverload()
    {
        JudgeWrites();
        var goodput = GoodputOf(mix, calls);
        if (goodput < GoodputMin)
        {
            world.Violate($"at three times the capacity, only {goodput:P0} of it ends in answered calls");
        }

        if (RecoveryOf(mix, calls) is var seconds && seconds > RecoverySeconds)
        {
            world.Violate($"{seconds:0} s after the overload, a call is still not normal");
        }
    }

    private void JudgeDistance()
    {
        double[] times = [.. from one in calls where one.Kind == CallKind.Write orderby one.Seconds select one.Seconds];
        if (times[times.Length / 2] / mix.Costs.Trip is > 1.25 and var trips)
        {
            world.Violate($"the median write to distant replicas takes {trips:0.00} round trips");
        }
    }

    private void Object(IEnumerable<SiloCall> failed, string why)
    {
        if (failed.ToList() is [var first, ..] all)
        {
            world.Violate(
                $"a {first.Kind} from {first.Began:0.0} s has failed after {first.Seconds:0.0} s, {why} " +
                $"({all.Count} such calls): {first.Failure!.TrimEnd('.')}",
                first.Key.Text);
        }
    }
}
