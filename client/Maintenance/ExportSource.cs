using System.CommandLine;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>
/// The file of export, backup or salvage, or the moment of a continuous backup, that a command reads.
/// </summary>
internal static class ExportSource
{
    public static readonly Argument<string> Argument = new("FILE")
    {
        Description = "A file that export, backup or salvage has written, - for standard input, or the place of a " +
            "continuous backup. A pipe and a place need room in the temporary folder (TMPDIR).",
    };

    public static readonly Option<string?> At = new("--at")
    {
        Description = "For a continuous backup: takes the last restore point up to this time, such as " +
            "2026-12-21T14:05Z, '2026-12-21 14:05' in local time, or '20m ago'. Default: the newest one, " +
            "but undo needs a time.",
        HelpName = "TIME",
    };

    public static readonly Option<string?> KeyFile = new("--backup-key-file")
    {
        Description = $"The file with the keys of backups. The first encrypts new files. {BackupInput.KeyVariable}.",
        HelpName = "FILE",
    };

    /// <param name="context">The command.</param>
    /// <param name="refusal">Begins the message for a damaged file.</param>
    /// <param name="location">The file or place; null for the command's <see cref="Argument"/>.</param>
    public static BackupInput Read(
        CommandContext context, string refusal = AdminException.Refused, string? location = null)
    {
        var source = new BackupSource(location ?? context.Get(Argument))
        {
            At = MomentText.Read(context.Get(At) ?? "latest", TimeProvider.System.GetUtcNow(), LocalZone.Current),
            KeyFile = FindKeyFile(context),
        };
        return new(source, context.Printer.Note)
        {
            Refusal = refusal,
            OpenPipe = source.Location == UserFiles.Standard ? static () => OpenStandardInput("backup") : null,
        };
    }

    /// <summary>Returns the key file of the option or of the variable; null for none.</summary>
    public static string? FindKeyFile(CommandContext context) =>
        context.Get(KeyFile) ?? PathText.Read(Environment.GetEnvironmentVariable(BackupInput.KeyVariable));

    /// <summary>Says what a file is.</summary>
    public static string Describe(ExportHeader file) => file is { Link: not null, Moment: { } moment }
        ? $"The backup of cluster {file.ClusterId} shows {MomentText.Describe(moment, LocalZone.Current)}."
        : $"The {Job.NameOf(file.Kind)} of cluster {file.ClusterId} began at {file.Began:u}.";

    /// <summary>Returns the option with which a repetition reads the same moment; null for a file.</summary>
    public static string? AtOption(CommandContext context, ExportHeader file) =>
        BackupInput.IsPlace(context.Get(Argument)) ? $"{At.Name} {BackupCatalog.Format(file.Began)}" : null;

    public static Stream OpenStandardInput(string content) => Descriptors.IsInherited(0) && Console.IsInputRedirected
        ? Console.OpenStandardInput()
        : throw CommandFailedException.Usage(
            $"Standard input is neither a pipe nor a file. Pipe the {content} into it.");
}
