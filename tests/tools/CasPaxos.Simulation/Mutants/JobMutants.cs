using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Faults in the shipped code for backups, catching up, erasing and listing.</summary>
internal static class JobMutants
{
    private const string Follower = "client/PeerFollower.cs";
    private const string Sweeper = "client/Sweeper.cs";

    public static readonly Mutant[] All =
    [
        Of(
            "Backups",
            "released-before-all-hold",
            "The coordinator of a cut releases each store as soon as that one stands still.",
            new Patch(
                "client/CutTaker.cs",
                "(store, token) => store.HoldAsync(slot.Snapshot, limit, token),",
                "async (store, token) => { await store.HoldAsync(slot.Snapshot, limit, token); "
                    + "await store.ReleaseAsync(slot.Snapshot, token); },")),
        Of(
            "Backups",
            "cut-read-from-one-store",
            "A page of a cut is made from the first store that answers.",
            new Patch("client/Cut.cs", "answered = answered.With(slot.Slot);", "return lacking;"),
            new Patch("core/CutPage.cs", "half.IsQuorum(slots, half.PrepareQuorum)", "slots.Count > 0")),
        Of(
            "Backups",
            "resumed-from-another-cut",
            "A backup whose cut is lost goes on in the same file with a new cut.",
            new Patch(
                "client/Backup.cs",
                "var cut = await AttachAsync(earlier, cancellationToken);",
                "var cut = earlier is { OneMoment: true } ? await TakeAsync(1, cancellationToken) : null;")),
        Of(
            "Backups",
            "restore-trusts-its-load",
            "A restore takes each register that it has offered for created, whatever the stores have answered.",
            new Patch("client/PageLoad.cs", "load.IsCreated(row.Key, accepted)", "true"))
            with { From = ClusterRun.FirstSeedOf("Backups") + 115 },
        Of(
            "CatchUp",
            "trimmed-journal-is-passed",
            "A node compares no rows, although the journal of its peer does not reach back to its position.",
            new Patch(Follower, "if (page.Changes is null)", "if (page.Changes is null && _position is null)")),
        Of(
            "CatchUp",
            "position-stored-while-comparing",
            "A node stores its position before its comparison has ended, and omits the rest after a restart.",
            new Patch(Follower, " && position != _stored && _state.Compared is null", " && position != _stored")),
        Of(
            "CatchUp",
            "passed-after-one-page",
            "A node has passed a peer after one page of its journal.",
            new Patch(Follower, "else if (page.Left == 0)", "else if (_state.Compared is null)")),
        Of(
            "CatchUp",
            "digest-ignores-ballots",
            "Stores with the same keys have the same digest.",
            new Patch("client/PageDigest.cs", "Write(row, hashed);", "Encoding.UTF8.GetBytes(row.Key.Text, hashed);"),
            new Patch("client/PageDigest.cs", "IsPlain = isPlain, Tally = tally", "IsPlain = true")),
        Of(
            "Erasure",
            "young-tombstone-is-erased",
            "A sweep erases a tombstone when it sees it for the second time.",
            new Patch("client/TombstoneSweep.cs", "See(key, position) >= age", "See(key, position) > TimeSpan.Zero")),
        Of(
            "Erasure",
            "sweep-ends-after-one-page",
            "A sweep never gets beyond its first page.",
            new Patch(Sweeper, "while (query.After is not null);", "while (query.Limit < 0);")),
        Of(
            "Erasure",
            "laggard-is-never-repaired",
            "A sweep does not repair a register that a store lacks.",
            new Patch("client/RepairSweep.cs", "if (state.Behind <= 0)", "if (state.Behind < int.MaxValue)")),
        Of(
            "Erasure",
            "disputed-register-is-left-out",
            "A listing leaves out a register on which the stores disagree.",
            new Patch("client/Lister.cs", "if (page.Disputed.Count == 0)", "if (page.Disputed.Count >= 0)")),
    ];

    /// <summary>Makes a mutant that the seeds of a workload must catch.</summary>
    private static Mutant Of(string workload, string name, string sentence, params Patch[] patches) =>
        new(name, sentence, patches) { From = ClusterRun.FirstSeedOf(workload) };
}
