using System.CommandLine;
using CasPaxos.Logs.Formats;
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

    /// <summary>
    /// Returns a stream that can seek. The checksum is at the end, so a pipe or a chain is read completely before
    /// anything of it is used.
    /// </summary>
    /// <param name="context">The command.</param>
    /// <param name="refusal">Begins the message for a damaged file.</param>
    /// <exception cref="CommandFailedException">The file cannot be read.</exception>
    public static Task<Stream> OpenAsync(CommandContext context, string refusal) =>
        PlaceSource.IsPlace(context.Get(Argument))
            ? ReadAsync(
                context,
                refusal,
                own: null,
                (header, lines) => new ExportContent(header, lines).SpoolAsync(new(TimeProvider.System), context.Token))
            : RefuseDamageAsync(refusal, () => OpenFileAsync(context));

    /// <summary>Gives a function the lines of the file or of the moment. It must enumerate them to their end.</summary>
    /// <param name="context">The command.</param>
    /// <param name="refusal">Begins the message for a damaged file.</param>
    /// <param name="own">The cluster whose continuous backup comes first; null for none.</param>
    /// <param name="use">The function.</param>
    public static Task<T> ReadAsync<T>(
        CommandContext context, string refusal, Guid? own, Func<ExportHeader, IEnumerable<ExportLine>, Task<T>> use) =>
        RefuseDamageAsync(refusal, async () =>
        {
            if (PlaceSource.IsPlace(context.Get(Argument)))
            {
                using var place = await PlaceSource.ListAsync(context, context.Get(Argument));
                using var chain = await place.OpenAsync(own);
                return await use(chain.Header, chain.Lines);
            }

            await using var file = await OpenFileAsync(context);
            using var reader = new ExportReader(file);
            return await use(reader.Header.RequireWhole(), reader.ReadAll());
        });

    /// <summary>Reads and checks the whole file.</summary>
    /// <exception cref="CommandFailedException">It is damaged, or not complete.</exception>
    public static ExportSurvey Survey(
        Stream file, Func<RegisterKey, bool>? wants, string refusal, CancellationToken cancellationToken)
    {
        try
        {
            return new ExportSurvey(file, wants, new LogSurvey(), cancellationToken);
        }
        catch (InvalidDataException wrong)
        {
            throw CommandFailedException.Usage($"{refusal} {wrong.Message}");
        }
    }

    /// <summary>Says what a file is.</summary>
    public static string Describe(ExportHeader file) => file is { Link: not null, Moment: { } moment }
        ? $"The backup of cluster {file.ClusterId} shows {MomentText.Describe(moment, TimeZoneInfo.Local)}."
        : $"The {Job.NameOf(file.Kind)} of cluster {file.ClusterId} began at {file.Began:u}.";

    /// <summary>Returns the option with which a repetition reads the same moment; null for a file.</summary>
    public static string? AtOption(CommandContext context, ExportHeader file) =>
        PlaceSource.IsPlace(context.Get(Argument)) ? $"{PlaceSource.At.Name} {BackupCatalog.Format(file.Began)}" : null;

    private static async Task<T> RefuseDamageAsync<T>(string refusal, Func<Task<T>> read)
    {
        try
        {
            return await read();
        }
        catch (InvalidDataException wrong)
        {
            throw CommandFailedException.Usage($"{refusal} {wrong.Message}");
        }
    }

    private static async Task<Stream> OpenFileAsync(CommandContext context)
    {
        var path = context.Get(Argument);
        var source = path != UserFiles.Standard ? UserFiles.Open(path, new FileStreamOptions())
            : Descriptors.IsInherited(0) && Console.IsInputRedirected ? Console.OpenStandardInput()
            : throw CommandFailedException.Usage("Standard input is no pipe and no file. Pipe the backup into it.");
        if (context.Get(PlaceSource.At) is not null)
        {
            await source.DisposeAsync();
            throw CommandFailedException.Usage(
                "A file has only one moment. Leave --at out, or name the place of a continuous backup.");
        }

        // WaitAsync is needed, because a read from a pipe ignores the token.
        var stop = context.Token;
        var file = source.CanSeek
            ? source
            : await CopyAsync(source, copy => source.CopyToAsync(copy, stop).WaitAsync(stop));
        return BackupCipher.IsEncrypted(file)
            ? await CopyAsync(file, copy => BackupCipher.DecryptAsync(file, copy, PlaceSource.ReadKeys(context), stop))
            : file;
    }

    /// <summary>Fills a scratch file, and closes the source.</summary>
    private static async Task<Stream> CopyAsync(Stream source, Func<Stream, Task> fill)
    {
        try
        {
            return await ScratchFile.FillAsync(fill);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                ExitCodes.Failed,
                $"Nothing was changed. The {(source.CanSeek ? "file" : "pipe")} cannot be copied to " +
                $"{Path.GetTempPath()}: {(failure.InnerException ?? failure).Message} " +
                "Set TMPDIR to a folder with room for it.");
        }
        finally
        {
            await source.DisposeAsync();
        }
    }
}
