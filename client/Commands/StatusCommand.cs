using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Health;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Client;

/// <summary>Shows silos, slots and acceptors.</summary>
internal static partial class StatusCommand
{
    public const string OnlyForAdmins =
        "Only callers with the right Admin (CasPaxos:Access) see names, addresses and causes.";

    private static readonly Option<bool> MayStop = new("--may-stop")
    {
        Description = "Ends with exit code 9 unless one more replica may stop. For rolling restarts.",
    };

    private static readonly Option<bool> Jobs = new("--jobs")
    {
        Description = "Also lists the background jobs of each silo, with their last success and their last error.",
    };

    private static readonly Option<bool> Details = new("--details")
    {
        Description = "Prints all tables, with epochs, acceptors, memory and certificates. This is the default " +
            "without a terminal.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "status",
        "Shows the silos and the replicas, and whether one more replica may stop. " +
        "If a replica does not serve, shows why. Exit code 0 if there is a quorum, otherwise 4.",
        RunAsync,
        MayStop,
        Jobs,
        Details);

    private static async Task<int> RunAsync(CommandContext context)
    {
        try
        {
            await using var service = await context.ConnectAsync();
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(context.Token);
            deadline.CancelAfter(context.Settings.Timeout);
            var status = await service.StatusAsync(deadline.Token).WaitAsync(deadline.Token);
            return Report(context, status, service.Warnings);
        }
        catch (CommandFailedException failure) when (failure.InnerException is ClusterException { TooFew: { } found })
        {
            return Report(context, await DescribeAsync(found), connectionWarnings: []);
        }
        catch (CommandFailedException failure) when (failure.ReachesNone && !context.Printer.Json)
        {
            throw new CommandFailedException(failure.ExitCode, StatusScreen.WithoutAnswer(failure.Message));
        }
    }

    /// <summary>A cluster without a quorum cannot be opened, so this is what the attempt has found.</summary>
    private static Task<ServiceStatus> DescribeAsync(FoundMembers found) => SlotLooks.AskAsync(
        found.Configuration,
        slot => Task.FromResult(SlotStatusInfo.Of(slot, new SlotStatus(
            found.Facts[slot].FindProblem(found.Configuration.ClusterId, found.Configuration.Incarnations[slot]),
            found.Facts[slot].Identity?.Configuration?.Epoch))));

    private static int Report(CommandContext context, ServiceStatus status, IReadOnlyList<string> connectionWarnings)
    {
        status = status with { Silos = [.. status.Silos.Select(static silo => silo.WithErrors(Redaction.Apply))] };
        var stopped = (status.Teams ?? [])
            .Where(team => team.Partitions + team.Taking > 0 && !team.HasQuorum(status.Serving)).ToList();
        var exitCode = !status.HasQuorum || stopped.Count > 0 ? ExitCodes.Unavailable
            : context.Get(MayStop) && !status.MayStop ? ExitCodes.Problems
            : ExitCodes.Applied;
        var now = TimeProvider.System.GetUtcNow();
        string[] warnings =
        [
            .. status.Slots.Where(slot => slot.Serves)
                .Select(slot => NodeTable.FindWarning(slot, now))
                .Append(ClockHealth.FindWarning(status.Silos)).OfType<string>(),
            .. JobTable.FindWarnings(status.Silos),
            .. connectionWarnings,
        ];
        if (context.Printer.Json)
        {
            context.Printer.Object(json => Write(json, status, warnings, exitCode));
        }
        else
        {
            var lacksQuorum = exitCode == ExitCodes.Unavailable;
            if (Console.IsOutputRedirected || context.Get(Details))
            {
                Print(context.Printer, status, warnings, lacksQuorum);
                if (lacksQuorum)
                {
                    context.Printer.Note(string.Join('\n', StatusScreen.AdviseWithoutQuorum(status)));
                }
            }
            else
            {
                StatusScreen.Lines(status, warnings, lacksQuorum).ToList().ForEach(context.Printer.Line);
            }

            JobTable.QueryLines(status.Silos).ToList().ForEach(context.Printer.Line);
            if (context.Get(Jobs))
            {
                JobTable.Lines(status.Silos).Prepend("").ToList().ForEach(context.Printer.Line);
            }
        }

        foreach (var team in stopped)
        {
            var share = TeamStatusInfo.ShareOf(team.Partitions + team.Taking); // What moves needs its taker too.
            context.Printer.Note(
                $"Shard {team.Number} has no quorum: {share} of the registers cannot be read or changed until " +
                $"more of the replicas {string.Join(", ", team.Slots)} serve.");
        }

        if (!status.HasQuorum && stopped.Count == 0)
        {
            context.Printer.Note("No quorum: registers cannot be read or changed until more replicas serve.");
        }

        return exitCode;
    }

    private static void Print(Printer printer, ServiceStatus status, IReadOnlyList<string> warnings, bool lacksQuorum)
    {
        var votes = status.Quorums is { IsWeighted: true } half
            ? $" votes, and they have {half.VotesOf(SlotSet.Of(status.Serving))}"
            : "";
        printer.Line(string.Create(
            CultureInfo.InvariantCulture,
            $"Cluster {status.ClusterId}, epoch {status.Epoch}; quorum: {(lacksQuorum ? "NO" : "yes")} " +
            $"({status.Slots.Count(slot => slot.Serves)} of {status.Slots.Count} replicas serve; prepare needs " +
            $"{status.PrepareQuorum}, accept {status.AcceptQuorum}{votes}" +
            $"{(status.Teams is null ? "" : " in shard 0")})"));
        printer.Line(StopRule.Describe(status.StopObstacle)); // Scripts look for the same line whatever the stores are.
        TeamTable.Lines(status.Teams, status.Slots).ToList().ForEach(printer.Line);
        if (status.Silos.Count > 0)
        {
            printer.Line("");
            PrintAll(printer, SiloTable(status.Silos));
        }

        if (status.Silos.Any(silo => silo.Address is null))
        {
            printer.Line(OnlyForAdmins);
        }

        printer.Line("");
        PrintAll(printer, SlotTable(status));
        if (status.Slots.Any(slot => slot.Store is not null))
        {
            printer.Line("");
            PrintAll(printer, StoreTable(status.Slots));
        }

        foreach (var line in DescribeProblems(status.Slots)
            .Concat(warnings.Select(warning => Redaction.Apply($"Warning: {warning}"))))
        {
            printer.Line(line);
        }
    }

    public static IEnumerable<string> DescribeProblems(IEnumerable<SlotStatusInfo> slots) =>
        Redact(slots).Where(static slot => !slot.Serves).Select(DescribeProblem);

    public static string DescribeProblem(SlotStatusInfo slot) =>
        slot.Problem!.Contains(" does not serve: ", StringComparison.Ordinal) // A node's store says that itself.
            ? slot.Problem
            : $"Replica {slot.Slot} does not serve: {LeadingName().Replace(slot.Problem, "")}";

    /// <summary>Masks passwords in the problems of slots.</summary>
    public static IEnumerable<SlotStatusInfo> Redact(IEnumerable<SlotStatusInfo> slots) =>
        slots.Select(slot => slot with { Problem = slot.Problem is { } problem ? Redaction.Apply(problem) : null });

    /// <summary>The estimate is negative if PostgreSQL has never analysed the table.</summary>
    public static string RowsOf(SlotStatusInfo slot) => slot.RowsEstimate is < 0 ? "-" : Text(slot.RowsEstimate);

    public static TextTable SiloTable(IEnumerable<SiloStatusInfo> silos)
    {
        var table = new TextTable("SILO", "NAME", "STATE", "REPLICA", "VERSION");
        foreach (var silo in silos)
        {
            table.Add(silo.Address ?? "-", silo.Name ?? "-", silo.State, Text(silo.Slot), silo.Version ?? "-");
        }

        return table;
    }

    /// <summary>One row for each acceptor. The first row of a slot also contains the columns of the slot.</summary>
    private static TextTable SlotTable(ServiceStatus status)
    {
        var withSilos = status.Silos.Count > 0;
        var nowhere = status.Silos.Any(silo => silo.Address is null) ? "-" : "nowhere";
        string[] own = ["REPLICA", "SERVES", "EPOCH", "FLOOR", "VERSION FLOOR", "ROWS (ABOUT)"];
        var stripe = Console.IsOutputRedirected ? "SHARD" : "STRIPE"; // The glossary promises scripts this name.
        var table = new TextTable(withSilos ? [.. own, stripe, "ACCEPTOR ON", "REACHABLE", "AT HOME"] : own);
        foreach (var slot in status.Slots)
        {
            string[] first =
            [
                Text(slot.Slot), slot.Serves ? "yes" : "NO", Text(slot.Epoch), slot.Floor ?? "-",
                Text(slot.VersionFloor), RowsOf(slot),
            ];
            if (!withSilos)
            {
                table.Add(first);
                continue;
            }

            foreach (var acceptor in slot.Acceptors)
            {
                table.Add(
                [
                    .. acceptor == slot.Acceptors[0] ? first : ["", "", "", "", "", ""],
                    Text(acceptor.Shard), acceptor.Silo ?? nowhere, acceptor.Reachable ? "yes" : "NO",
                    acceptor.AtHome ? "yes" : "no",
                ]);
            }
        }

        return table;
    }

    /// <summary>The files and resources of nodes. Problems like a long log or a slow disk appear here first.</summary>
    private static TextTable StoreTable(IEnumerable<SlotStatusInfo> slots)
    {
        var table = new TextTable(
            "REPLICA", "FILE (MiB)", "LOG (MiB)", "FREE DISK (MiB)", "LAST SYNC (ms)", "MEMORY (MiB)",
            "FREE MEMORY (MiB)", "CERTIFICATE (days)", "WHOLE AS OF", "LACKS (ABOUT)");
        foreach (var slot in slots)
        {
            if (slot.Store is { } store)
            {
                table.Add(
                    Text(slot.Slot), Mebibytes(store.FileBytes), Mebibytes(store.LogBytes), Mebibytes(store.FreeBytes),
                    store.LastSync.TotalMilliseconds.ToString("0.0", CultureInfo.InvariantCulture),
                    Mebibytes(store.MemoryUsedBytes), Mebibytes(store.MemoryFreeBytes),
                    Expiries.DaysLeft(store.CertificateExpiry, TimeProvider.System.GetUtcNow()) ?? "-",
                    NodeTable.WholeAsOf(store), NodeTable.Lacking(store));
            }
        }

        return table;
    }

    private static void Write(
        Utf8JsonWriter json, ServiceStatus status, IReadOnlyList<string> warnings, int exitCode)
    {
        json.WriteString("command", "status");
        json.WriteNumber("exitCode", exitCode);
        if (exitCode == ExitCodes.Unavailable)
        {
            // Every other command that finds no quorum has these two.
            json.WriteString("outcome", CommandRunner.OutcomeName(exitCode));
            json.WriteString("reason", string.Join(' ', DescribeProblems(status.Slots).Prepend("No quorum.")));
        }

        json.WriteBoolean("quorum", status.HasQuorum);
        json.WriteBoolean("mayStop", status.MayStop);
        json.WriteString("stopObstacle", status.StopObstacle);
        json.WriteString("clusterId", status.ClusterId);
        json.WriteNumber("epoch", status.Epoch);
        json.WriteNumber("prepareQuorum", status.PrepareQuorum);
        json.WriteNumber("acceptQuorum", status.AcceptQuorum);
        if (status.Weights is { } weights)
        {
            json.WritePropertyName("weights");
            JsonSerializer.Serialize(json, weights, JsonSerializerOptions.Web);
        }

        if (status.Teams is { } teams)
        {
            json.WritePropertyName("teams");
            JsonSerializer.Serialize(json, teams, JsonSerializerOptions.Web);
        }

        json.WritePropertyName("silos");
        JsonSerializer.Serialize(json, status.Silos, JsonSerializerOptions.Web);
        json.WritePropertyName("slots");
        JsonSerializer.Serialize(json, Redact(status.Slots), JsonSerializerOptions.Web);
        json.WritePropertyName("warnings");
        JsonSerializer.Serialize(json, warnings, JsonSerializerOptions.Web);
    }

    private static void PrintAll(Printer printer, TextTable table)
    {
        foreach (var line in table.Lines())
        {
            printer.Line(line);
        }
    }

    private static string Mebibytes(long? bytes) => NodeTable.Mebibytes(bytes);

    private static string Text(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "-";

    /// <summary>The replica's number at the start of a problem.</summary>
    [GeneratedRegex("^[Rr]eplica [0-9]+(, |: | at | in )")]
    private static partial Regex LeadingName();
}
