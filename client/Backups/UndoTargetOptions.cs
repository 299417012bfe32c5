using System.CommandLine;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>The options that say what an undo brings back.</summary>
internal static class UndoTargetOptions
{
    public static readonly Option<string[]> Grain = new("--grain")
    {
        Description = "A grain: its type or class, a slash, and its key, such as ledger/1. It covers the grain's " +
            "states, events, durable collections and reminders. Repeat the option for several grains.",
        HelpName = "TYPE/KEY",
    };

    public static readonly Option<string?> Grains = new("--grains")
    {
        Description = "A file with a grain on each line, or - for standard input. It may be CSV, or what the command " +
            "sql prints for the columns grain_type and grain_key.",
        HelpName = "FILE",
    };

    public static readonly Option<string?> GrainType = new("--grain-type")
    {
        Description = "All grains of this type or class. With --grains, it is the type of the listed keys.",
        HelpName = "TYPE",
    };

    public static readonly Option<string?> Key = new("--key")
    {
        Description = "The register with exactly this key.",
        HelpName = "KEY",
    };

    /// <param name="context">The command.</param>
    /// <param name="backup">Its backup, which may be the file of an earlier undo.</param>
    public static async Task<UndoTarget> ReadAsync(CommandContext context, BackupInput backup)
    {
        var service = GlobalOptions.FindServiceId(context);
        var notation = GrainOptions.ReadNotation(context);
        return (context.Get(Grain) ?? [], context.Get(Grains), context.Get(GrainType), context.Get(Key)) switch
        {
            ([var grain], null, null, null) => new(GrainSelector.ReadGrain(grain, notation), service),
            ([_, ..] grains, null, null, null) => new(ListOf(grains, notation, "The option --grain"), service),
            ([], { } path, var type, null) => await ReadListAsync(context, path, type),
            ([], null, { } type, null) => new(GrainSelector.ReadType(type, notation), service),
            ([], null, null, { } key) => UndoTarget.OfKey(key),
            ([], null, null, null) when await FindSavedAsync(context, backup) is { } saved => saved,
            _ => throw CommandFailedException.Usage(
                "Give one of --grain TYPE/KEY, --grains FILE, --grain-type TYPE and --key KEY."),
        };
    }

    private static GrainList ListOf(IEnumerable<string> grains, GrainNotation notation, string place) =>
        new(grains.Select(text => new GrainEntry(GrainSelector.ReadGrain(text, notation), text, place)));

    private static async Task<UndoTarget> ReadListAsync(CommandContext context, string path, string? type)
    {
        var isPipe = path == UserFiles.Standard;
        if (isPipe && context.Get(ExportSource.Argument) == UserFiles.Standard)
        {
            throw CommandFailedException.Usage("Standard input cannot be both backup and list. Save one first.");
        }

        var source = isPipe ? "standard input" : ShellText.Escape(path);
        var reader = new GrainListReader(
            source, GrainOptions.ReadNotation(context), type, GlobalOptions.FindServiceId(context));
        try
        {
            await using var input = isPipe
                ? ExportSource.OpenStandardInput("list")
                : UserFiles.Open(path, new() { Share = FileShare.ReadWrite | FileShare.Delete });
            var text = await Task.Run(() => SmallFile.ReadText(input, SmallFile.DocumentBytesMax), context.Token)
                .WaitAsync(context.Token);
            var list = reader.Read(text);
            return new(list, reader.Service);
        }
        catch (IOException failure)
        {
            throw CommandFailedException.Usage($"The list in {source} cannot be read. {failure.Message}");
        }
    }

    /// <summary>The file that the undo of a list has saved names its grains. Returns null for any other.</summary>
    private static async Task<UndoTarget?> FindSavedAsync(CommandContext context, BackupInput backup)
    {
        if (!File.Exists(context.Get(ExportSource.Argument))
            || await backup.ReadAsync(own: null, static (header, _) => Task.FromResult(header.Undone), context.Token)
                is not { Listed: { } grains, Grains: { } name } saved)
        {
            return null;
        }

        var list = ListOf(grains, GrainNotation.Escaped, "The undo file");
        return new(new GrainList(list.Grains) { Name = name, IsProven = true }, saved.Service);
    }
}
