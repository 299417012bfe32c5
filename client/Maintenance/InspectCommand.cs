using System.CommandLine;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>Shows what each slot holds of one register.</summary>
internal static class InspectCommand
{
    private const int OperationsMax = 10;

    private static readonly Argument<string> Key = new("KEY") { Description = "The register." };

    public static Command Create() => CommandLineProgram.Of(
        "inspect",
        "Shows the ballots and the state of a register at each replica, and its latest operations. Writes nothing. " +
        "Exit code 9 unless all replicas agree. Needs --direct.",
        RunAsync,
        Key);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var key = new RegisterKey(context.Get(Key));
        await using var service = await context.ConnectDirectAsync();
        var found = await Inspection.TakeAsync(service.Client, key, context.Token);
        return context.Finish(found.AllAgree ? ExitCodes.Applied : ExitCodes.Problems, found, Describe(found));
    }

    private static IEnumerable<string> Describe(Inspection found)
    {
        var table = new TextTable("REPLICA", "STATE", "VERSION", "VALUE", "RECORD", "ACCEPTED", "PROMISED");
        foreach (var copy in found.Copies)
        {
            table.Add(
                $"{copy.Slot}",
                Job.NameOf(copy.State),
                copy.Version is null ? "-" : $"{copy.Version}",
                copy.Version is null ? "-" : copy.Etag == $"{ETag.Absent}" ? "deleted" : $"{copy.ValueBytes:N0} B",
                $"{copy.Bytes:N0} B",
                copy.Accepted ?? "-",
                copy.Promised ?? "-");
        }

        return
        [
            found.Chosen is null
                ? "No quorum agrees. A change may be in flight."
                : $"Chosen: {found.Chosen}. {(found.AllAgree ? "All" : "Not all")} replicas agree.",
            .. table.Lines(),
            .. found.Fence is null ? [] : new[] { $"Fence: {found.Fence}" },
            .. found.Lock.Select(LockCommand.Describe),
            .. found.Silent.Select(static slot => $"Replica {slot} did not answer."),
            .. found.Copies.Select(static copy => copy.State).Except([CopyState.Current]).Select(VerifyCommand.Explain),
            .. found.Operations.Take(OperationsMax).Select(static one => $"Version {one.Version}: operation {one.Id}"),
            .. found.Finalized.TakeLast(OperationsMax).Select(static one =>
                $"Finalized at version {one.Version}: operation {one.Id}, {one.Refusal?.ToString() ?? "no change"}"),
        ];
    }
}
