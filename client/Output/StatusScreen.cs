using CasPaxos.Orleans;
using CasPaxos.Orleans.Health;
using CasPaxos.Registers.Databases;

namespace CasPaxos.Client;

/// <summary>The status for a person: first what is well, what is not, and what to do. Scripts get other text.</summary>
internal static class StatusScreen
{
    private const string Runbook = "docs/runbooks/team-down.md has all steps, also for data that is lost.";

    private const string StartThem =
        "start the replicas that are down, with their own data. Do not initialise or restore them.";

    /// <param name="status">The cluster.</param>
    /// <param name="warnings">What needs attention, besides the replicas that do not serve.</param>
    /// <param name="lacksQuorum">True if some registers cannot be used.</param>
    public static IEnumerable<string> Lines(ServiceStatus status, IReadOnlyList<string> warnings, bool lacksQuorum)
    {
        var down = StatusCommand.Redact(status.Slots).Where(static slot => !slot.Serves).ToList();
        var hasNodes = status.Slots.Any(static slot => slot.Store is not null);

        // A direct connection also warns of each replica that it could not open.
        var others = warnings
            .Where(text => !down.Exists(slot => text.StartsWith($"Replica {slot.Slot} ", StringComparison.Ordinal)))
            .Select(static text => Redaction.Apply($"Warning: {text}")).ToList();
        var (serving, all) = (status.Slots.Count - down.Count, status.Slots.Count);
        var verdict = lacksQuorum ? "NO QUORUM" : down.Count + others.Count > 0 ? "NEEDS ATTENTION" : "OK";
        return
        [
            $"{verdict}: {serving} of {all} replicas serve.{(lacksQuorum ? "" : " Reads and writes work.")}",
            StopRule.Describe(status.StopObstacle, hasNodes ? "node" : "replica"),
            .. Paragraph([.. down.Select(StatusCommand.DescribeProblem), .. others]),
            .. Paragraph(lacksQuorum ? AdviseWithoutQuorum(status) : Advise(down)),
            .. TeamTable.Lines(status.Teams, status.Slots),
            .. Paragraph([.. ReplicaTable(status, hasNodes).Lines()]),
            .. Paragraph(status.Silos.Count == 0 ? [] : [.. StatusCommand.SiloTable(status.Silos).Lines()]),
            "",
            .. status.Silos.Any(static silo => silo.Address is null) ? [StatusCommand.OnlyForAdmins] : (string[])[],
            $"This is cluster {status.ClusterId}. --details adds epochs, acceptors, memory and certificates.",
        ];
    }

    /// <summary>The members are unknown then, and the addresses may be the mistake.</summary>
    public static string WithoutAnswer(string causes) =>
        $"NO QUORUM: no replica answers. {causes}\nWhat to do: check the addresses, and {StartThem}\n{Runbook}";

    /// <summary>To confirm a promotion can lose writes, so that comes only if the others can be no quorum.</summary>
    public static string[] AdviseWithoutQuorum(ServiceStatus status) =>
        status.Slots.FirstOrDefault(NeedsRefill) is { Slot: var slot } && !status.Quorums.IsReadQuorum(
            SlotSet.Of(status.Slots.Where(static one => !NeedsRefill(one)).Select(static one => one.Slot)))
            ?
            [
                "What to do: remove the causes above. If a standby was promoted, check whether it can be trusted:",
                $"caspaxos cluster confirm-promotion --replica {slot}",
                Runbook,
            ]
            : [$"What to do: remove the causes above, and {StartThem}", Runbook];

    /// <summary>The status of a silo carries only the text.</summary>
    private static bool NeedsRefill(SlotStatusInfo slot) =>
        slot.Problem?.Contains(DatabaseFailures.HowToRefill, StringComparison.Ordinal) == true;

    private static string[] Paragraph(string[] lines) => lines is [] ? [] : ["", .. lines];

    private static string[] Advise(List<SlotStatusInfo> down) => down switch
    {
        [] => [],
        [var first, ..] =>
        [
            "What to do: remove the cause, or start the replica again with its own data. Stop no other one meanwhile.",
            $"If its data is lost: caspaxos cluster replace --replica {first.Slot} --with ADDRESS",
        ],
    };

    private static TextTable ReplicaTable(ServiceStatus status, bool hasNodes)
    {
        string[] ofNodes = hasNodes ? ["FILE (MiB)", "FREE DISK (MiB)", "IN SYNC AS OF", "LACKS (ABOUT)"] : [];
        var table = new TextTable(["REPLICA", "SERVES", "ROWS (ABOUT)", .. ofNodes]);
        foreach (var slot in status.Slots)
        {
            string[] figures = slot.Store is { } store
                ?
                [
                    NodeTable.Mebibytes(store.FileBytes), NodeTable.Mebibytes(store.FreeBytes),
                    NodeTable.WholeAsOf(store), NodeTable.Lacking(store),
                ]
                : [.. ofNodes.Select(static _ => "-")];
            table.Add([$"{slot.Slot}", slot.Serves ? "yes" : "NO", StatusCommand.RowsOf(slot), .. figures]);
        }

        return table;
    }
}
