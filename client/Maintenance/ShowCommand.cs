using System.CommandLine;
using CasPaxos.Orleans;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Client;

/// <summary>Shows a whole cluster: its members, their lag and sizes, and the versions of its processes.</summary>
internal static class ShowCommand
{
    public static Command Create() => CommandLineProgram.Of(
        "show",
        "Shows the members, the change in progress, and the lag, size and version of each replica. " +
        "Through silos, it needs " +
        "the right Admin, and shows the versions of all silos too.",
        RunAsync);

    private static async Task<int> RunAsync(CommandContext context)
    {
        await using var service = await context.ConnectAsync();
        var survey = await service.SurveyAsync(context.Token);
        var status = await service.StatusAsync(context.Token);
        var record = ConfigurationCodec.Decode(survey.Configuration);
        return context.Finish(
            ExitCodes.Applied,
            survey.ToDocument(StatusCommand.Redact(status.Slots), status.Silos),
            [
                .. ClusterReport.MemberLines(ClusterMembers.Of(record)),
                "",
                .. SlotTable(status, survey.Verification, record.Configuration).Lines(),
                .. StatusCommand.DescribeProblems(status.Slots),
                .. DescribeSize(survey),
                .. status.Silos.Count == 0 ? [] : StatusCommand.SiloTable(status.Silos).Lines().Prepend(""),
            ]);
    }

    private static TextTable SlotTable(ServiceStatus status, VerificationReport? report, Configuration configuration)
    {
        var table = new TextTable(
            "REPLICA", "SERVES", "EPOCH", "VERSION FLOOR", "ROWS", "BEHIND", "UNREPAIRED", "RECORDS", "FILE",
            "VERSION");
        foreach (var slot in status.Slots)
        {
            var found = report?.Slots.Find(one => one.Complete && configuration.FindSlot(one.Incarnation) == slot.Slot);
            table.Add(
                $"{slot.Slot}", slot.Serves ? "yes" : "NO", Count(slot.Epoch), Count(slot.VersionFloor),
                Count(found?.Rows), Count(found?.Behind), Count(found?.Unrepaired), Size(found?.Bytes),
                Size(slot.Store?.FileBytes), slot.Version ?? "-");
        }

        return table;
    }

    private static IEnumerable<string> DescribeSize(ClusterSurvey survey)
    {
        if (survey.Verification is not { } now)
        {
            yield return "No silo has finished a verification yet. 'caspaxos verify' prints the lag and the rows.";
            yield break;
        }

        yield return $"Measured at {now.Ended:u}. Registers: {now.Registers:N0}. Values: {Size(now.ValueBytes)}.";
        if (survey.Sizes is [var first, ..] && first.At < now.Ended)
        {
            yield return $"Growth since {first.At:u}: {now.Registers - first.Registers:N0} registers, " +
                $"{Size(now.ValueBytes - first.ValueBytes)}.";
        }
    }

    private static string Count(long? number) => number is null ? "-" : $"{number:N0}";

    private static string Size(long? bytes) => bytes is null ? "-" : $"{bytes / 1048576.0:N1} MiB";
}
