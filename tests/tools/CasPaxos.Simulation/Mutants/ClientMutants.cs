namespace CasPaxos.Simulation;

/// <summary>Faults that the seeds of the shipped library catch.</summary>
internal static class ClientMutants
{
    private const string Backlog = "client/Backlog.cs";
    private const string Client = "client/RegisterClient.cs";

    public static readonly Mutant[] All =
    [
        new(
            "pause-counts-as-silence",
            "A process takes its own pause for the silence of the replicas, and fails the calls in flight.",
            new Patch(Client, "CasPaxos.RunningTime.Of(_time)", "_time"))
        {
            From = 21,
        },
        new(
            "late-answer-is-dropped",
            "A database's answer no longer counts once it is overdue, although its caller still waits (rule 11).",
            new Patch("client/LateAnswers.cs", "&& longest > patience", "&& false"))
        {
            From = Clients.ClientRun.FirstLateAnswers,
        },
        new(
            "lost-connection-is-awaited",
            "A batch waits for a connection that a new one has shown to be lost (rule 11).",
            new Patch("client/LateAnswers.cs", "!isLost.IsCompleted || await isLost", "!isLost.IsCompleted"))
        {
            From = Clients.ClientRun.FirstLateAnswers,
        },
        new(
            "burst-is-refused",
            "The calls of grains are refused at once if too many of them wait for memory.",
            new Patch(Client, "!isPatient && operation.OfStorage is null", "true"))
        {
            From = 45,
        },
        new(
            "one-batch-at-any-distance",
            "A distant replica gets one batch at a time, so each request first waits for the round trip of others.",
            new Patch("client/AcceptorQueue.cs", "limits.Hop == \"grain\"", "false"))
        {
            From = 2,
        },
        new(
            "busy-writers-starve-activations",
            "Once an activation has waited for 2 s, the writes of active grains get three turns of four.",
            new Patch(
                Backlog,
                "var owner =",
                """
                if (_turn % 4 != 0 && this[Priority.Write].Count > 0 && this[Priority.Activation].First is { } oldest
                    && time.GetElapsedTime(oldest.Value.Since).TotalSeconds >= 2) { return Priority.Write; }
                var owner =
                """))
        {
            From = 3,
        },
        new(
            "slow-spell-is-shed",
            "An activation is shed after 10 s, although the replicas are only slow for a while.",
            new Patch("client/Deadline.cs", "ShedBefore = TimeSpan.FromSeconds(1)", "ShedBefore = BusyMax * 2 / 3"))
        {
            From = 4,
        },
        new(
            "oldest-first-in-overload",
            "In an overload, the turns go to activations whose callers are about to leave.",
            new Patch(Backlog, "priority == Priority.Activation ? NextActivation()", "false ? NextActivation()"))
        {
            From = 6,
        },
        new(
            "short-timeout-keeps-order",
            "With a short timeout, the turns go to activations whose calls can no longer end in time.",
            new Patch(Backlog, "Math.Min(1, seat.Timeout / Deadline.BusyMax ?? 1)", "1.0"))
        {
            From = 153_286,
        },
        new(
            "slow-spell-is-remembered",
            "After a slow spell, the newest activations still go first, and the oldest are shed.",
            new Patch(Backlog, "SheddingAfter = TimeSpan.FromSeconds(24)", "SheddingAfter = TimeSpan.FromSeconds(15)"))
        {
            From = 415_530,
        },
        new(
            "second-grain-is-passed",
            "In an overload, newer calls pass the second grain of a call, whose first step was then in vain.",
            new Patch(Backlog, "_isOverloaded && successor.List is not null", "false"))
        {
            From = 153_286,
        },
        new(
            "busy-writer-keeps-its-turn",
            "A few busy writers pass a backlog again and again, and so make an overload of it.",
            new Patch(Backlog, "!IsBusyWriter(first.Value)", "first is not null"))
        {
            From = 120_349,
        },
        new(
            "write-waits-into-its-reserve",
            "With slow attempts, the write of an active grain is shed before it may pass the activations (rule 24).",
            new Patch("client/Admission.cs", "TakeNext(Reserve(Deadline.BusyMax))", "TakeNext(TimeSpan.Zero)"))
        {
            From = Clients.ClientRun.FirstSlowAttempts,
        },
        new(
            "class-without-own-turn",
            "A few reads wait behind the whole backlog of activations.",
            new Patch(Backlog, "owner <= Priority.Other &&", "false &&")),
        new(
            "permit-keeps-its-bytes",
            "An attempt that has not learned the size of its record never gives its bytes back.",
            new Patch(
                "client/Admission.cs",
                "_insideBytes -= seat.Bytes;",
                "_insideBytes -= recordBytes is null ? seat.Bytes - 1 : seat.Bytes;")),
        new(
            "retired-host-keeps-its-timer",
            "The timer of a forgotten proposer is never disposed.",
            new Patch("client/ProposerTimer.cs", "Close() => _timer.Dispose();", "Close() { }")),
        new(
            "calls-ignore-their-memory",
            "Calls take memory whether or not it fits.",
            new Patch("client/ByteLine.cs", "(held == 0 || held + bytes <= most)", "most > 0"))
        {
            From = 45,
        },
        new(
            "failed-batch-had-no-effect",
            "A batch without an answer is reported as not sent.",
            new Patch("client/LaneQueue.cs", "Failed(exception.MayHaveTakenEffect,", "Failed(false,"))
        {
            From = 111,
        },
        .. ClusterMutants.All,
        .. JobMutants.All,
        .. CutMutants.All,
        .. CatchUpMutants.All,
        .. LoadMutants.All,
        .. TeamMutants.All,
        .. CopyMutants.All,
        .. ChainMutants.All,
        .. StoreMutants.All,
        .. WeightMutants.OfJobs,
    ];
}
