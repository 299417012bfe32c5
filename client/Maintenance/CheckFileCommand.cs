using System.CommandLine;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>Checks a file as a restore does. It needs no cluster.</summary>
internal static class CheckFileCommand
{
    public static Command Create() => CommandLineProgram.Of(
        "backup",
        "Reads an entire backup, export or salvage file, or all files for one restore point of a continuous backup, " +
        "and says what it is. Needs no cluster. Exit code 1 if it is damaged or cut off, 9 if it lacks registers, " +
        "or is a backup that has failed to be a consistent snapshot.",
        RunAsync,
        ExportSource.Argument, ExportSource.At, ExportSource.KeyFile);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var refusal =
            $"The {(BackupInput.IsPlace(context.Get(ExportSource.Argument)) ? "backup" : "file")} cannot be restored.";
        var input = ExportSource.Read(context, refusal);
        await using var file = await input.OpenAsync(context.Token);
        var survey = input.Survey(file, wants: null, context.Token);
        var (header, lacking) = (survey.Header, survey.UnreadableCount);
        return context.Finish(
            lacking == 0 && !header.IsTorn ? ExitCodes.Applied : ExitCodes.Problems,
            Documents.Join(
                new { file = header, largestValueBytes = survey.Largest.Bytes },
                survey.Trailer with { Unreadable = lacking }),
            [
                .. survey.Unreadable.Select(static one =>
                    $"unreadable\t{PrintedKey.Write(one.Key.Text)}\t{ShellText.Escape(one.Problem)}"),
                ExportSource.Describe(header)
                + (header.Prefix is "" ? "" : $" It has only the prefix '{ShellText.Escape(header.Prefix)}'."),
                $"Its checksum is right. Registers: {survey.Trailer.Registers:N0}."
                + (lacking == 0 ? "" : $" UNREADABLE: {lacking:N0}."),
                header.Note,
            ]);
    }
}
