using CasPaxos.Orleans;
using CasPaxos.Orleans.Health;

namespace CasPaxos.Client.Production;

/// <summary>The points of the production checklist that concern the loss of a machine.</summary>
internal static class MachineChecks
{
    private const long FreeBytesMin = 1024 * 1024 * 1024;

    /// <summary>A caveat is only a note, because it is inferred, and scripts rely on the exit code.</summary>
    public static Finding Replicas(ClusterFacts facts) => Quorum(facts.Status) with
    {
        Note = ClusterFacts.Join(" ", facts.Status.Slots.Where(static slot => slot.Caveat is not null)
            .GroupBy(static slot => slot.Caveat, static slot => slot.Slot)
            .Select(static same => $"Replica {string.Join(", ", same)}: {same.Key}")),
    };

    private static Finding Quorum(ServiceStatus status)
    {
        var problems = StatusCommand.DescribeProblems(status.Slots).Concat(status.Slots
            .Where(static slot => slot is { Serves: true, Store.Warning: not null })
            .Select(static slot => $"Replica {slot.Slot}: {slot.Store!.Warning}"));
        if (ClusterFacts.Join(" ", problems) is { } problem)
        {
            return Finding.Fail(problem, "Bring these replicas back or replace them, as docs/operations.md describes.");
        }

        return status.MayStop
            ? Finding.Pass($"All {status.Slots.Count} replicas serve, and any one of them may stop.")
            : Finding.Fail(
                StopRule.Describe(status.StopObstacle),
                status.IsChanging
                    ? "Repeat the check when 'caspaxos cluster show' shows no change."
                    : "Add replicas with 'caspaxos cluster add', until a quorum needs no single one of them.");
    }

    public static Finding Zones(ClusterFacts facts)
    {
        if (!facts.IsAdmin)
        {
            return ClusterFacts.NeedsAdmin;
        }

        var status = facts.Status;
        var zones = status.Slots.ToLookup(static slot => slot.Store?.Zone, static slot => slot.Slot);
        var quorums = status.Teams?.Select(static team => team.Quorums) ?? [status.Quorums];
        var all = SlotSet.Of(status.Slots.Select(static slot => slot.Slot));
        var critical = zones
            .Where(zone => zone.Key is not null && !quorums.All(one => one.IsReadQuorum(all.Except(SlotSet.Of(zone)))))
            .Select(static zone => $"'{zone.Key}'");
        if (ClusterFacts.Join(" or ", critical) is { } names)
        {
            return Finding.Fail(
                $"The loss of the zone {names} would stop registers.",
                "Start spares in further zones. Self-healing then moves replicas there, as does " +
                "'caspaxos cluster replace'.");
        }

        // Only a note, because the names are valid, and scripts rely on the exit code.
        var alike = zones.Select(static zone => zone.Key).OfType<string>()
            .GroupBy(static name => name, StringComparer.OrdinalIgnoreCase).Where(static same => same.Count() > 1)
            .SelectMany(static same => same.Select(static name => $"'{name}'"));
        var note = ClusterFacts.Join(" and ", alike) is { } spellings
            ? $"{spellings} count as different zones. If they are one, spell it alike and check again."
            : null;
        return FindUnseen(status, "zones") ?? (zones.Contains(null)
            ? Finding.Unknown(
                $"These replicas name no zone: {string.Join(", ", zones[null])}.",
                "Set CasPaxos:Cluster:Zone on each node.")
            : Finding.Pass($"The cluster survives the loss of any one of its {zones.Count} zones.")
                with { Note = note });
    }

    public static Finding Spare(ClusterFacts facts)
    {
        if (facts.Status.Slots.All(static slot => slot is { Serves: true, Store: null }))
        {
            return new(Verdict.Skipped, "The replicas are in databases, which no spare can replace.");
        }

        if (facts.Overview is { Heals: false, Healing: { } healing })
        {
            return Finding.Fail(healing, "Run 'caspaxos cluster auto on', and keep a spare running.");
        }

        var spares = facts.Silos.Count(static silo => silo.Role == "spare");
        if (spares == 0)
        {
            return facts.UnknownSetups ?? Finding.Fail(
                "No spare runs, so only an operator can replace a dead node.",
                "Start one more node with CasPaxos:Cluster:CanBeSpare, as docs/runbooks/self-healing.md describes.");
        }

        return facts.Overview?.Heals == true
            ? Finding.Pass($"Self-healing is on. Spares: {spares}.")
            : Finding.Unknown("The silo has not said whether self-healing is on.", "Run 'caspaxos cluster auto'.");
    }

    /// <summary>A store may double, for example when it takes the registers of a drained team.</summary>
    public static Finding Disks(ClusterFacts facts)
    {
        var slots = facts.Status.Slots;
        var tight = slots.Where(static slot => slot.Store is { } store && store.FreeBytes < NeedOf(store))
            .Select(static slot => $"Replica {slot.Slot} has {NodeTable.Mebibytes(slot.Store!.FreeBytes)} MiB free, " +
                $"and should have {NodeTable.Mebibytes(NeedOf(slot.Store))}.");
        if (ClusterFacts.Join(" ", tight) is { } problem)
        {
            return Finding.Fail(problem, "Free some space, or enlarge the disk.");
        }

        return FindUnseen(facts.Status, "disks") ?? Finding.Pass(
            $"Each node has at least {NodeTable.Mebibytes(slots.Min(static slot => slot.Store!.FreeBytes))} MiB free.");

        static long NeedOf(StoreStatusInfo store) => Math.Max(FreeBytesMin, store.FileBytes + store.LogBytes);
    }

    public static Finding Clocks(ClusterFacts facts)
    {
        if (facts.Overview is null)
        {
            return ClusterFacts.NeedsSilos;
        }

        if ((ClockHealth.FindWarning(facts.Status.Silos) ?? facts.Overview.ClockWarning) is { } warning)
        {
            return Finding.Fail(warning, "Run NTP on each machine.");
        }

        return facts.Status.Silos.Any(static silo => silo.ClockOffset is null)
            ? Finding.Unknown("The clocks of some silos are not measured yet.", "Repeat the check in a minute.")
            : Finding.Pass($"The clocks of the silos agree within {ClockHealth.Tolerance.TotalSeconds} s.");
    }

    private static Finding? FindUnseen(ServiceStatus status, string check) =>
        ClusterFacts.Join(", ", status.Slots.Where(static one => one.Store is null).Select(static one => one.Slot))
            is { } slots
            ? Finding.Unknown(
                $"These replicas are databases, or do not answer: {slots}.",
                $"Check their {check} yourself, and add --skip {check}.")
            : null;
}
