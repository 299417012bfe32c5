using System.CommandLine;
using CasPaxos.Registers;

namespace CasPaxos.Client;

/// <summary>The part of the command <c>delete</c> that deletes all registers with a prefix.</summary>
internal static class PrefixDeleteCommand
{
    public static readonly Option<bool> Prefix = new("--prefix")
    {
        Description = "Deletes all registers whose keys begin with KEY, one by one, and prints their keys. Exit code " +
            "9 if some may be left.",
    };

    public static readonly Option<bool> DryRun = new("--dry-run")
    {
        Description = "With --prefix: only prints the keys. It checks no fences and no right to write.",
    };

    /// <summary>True if the command line has --prefix. It refuses the options that do not fit.</summary>
    public static bool IsMeant(CommandContext context, params Option[] ofOneKey) => context.Get(Prefix) switch
    {
        true when Array.Find(ofOneKey, context.IsGiven) is { } option =>
            throw CommandFailedException.Usage($"{option.Name} is for one register. Leave it out with --prefix."),
        false when context.Get(DryRun) => throw CommandFailedException.Usage("--dry-run needs --prefix."),
        var isGiven => isGiven,
    };

    public static async Task<int> RunAsync(CommandContext context, string prefix, FencingToken? token)
    {
        PrefixDeletion.Validate(prefix); // Finds invalid input before connecting.
        await using var service = await context.ConnectAsync();
        var (printer, dryRun) = (context.Printer, context.Get(DryRun));
        var result = await PrefixDeletion.RunAsync(
            token is null ? service.Registers : service.Registers.WithToken(token),
            prefix,
            dryRun,
            printer.Json ? null : key => printer.Line(PrintedKey.Write(key.Text)),
            context.Token);
        foreach (var problem in result.Problems)
        {
            printer.Note(ShellText.Escape(problem));
        }

        var exitCode = result.IsComplete ? ExitCodes.Applied : ExitCodes.Problems;
        if (printer.Json)
        {
            return context.Finish(
                exitCode, new { dryRun, result.Deleted, result.Failed, result.IsComplete, result.Problems }, []);
        }

        printer.Note(dryRun
            ? $"Nothing was changed. Would be deleted: {result.Deleted:N0}. Would be left: {result.Failed:N0}."
            : $"Deleted: {result.Deleted:N0}. Failed: {result.Failed:N0}.");
        return exitCode;
    }
}
