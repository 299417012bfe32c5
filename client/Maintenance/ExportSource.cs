using System.CommandLine;
using CasPaxos.Logs.Formats;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>The file of export, backup or salvage that a command reads.</summary>
internal static class ExportSource
{
    public static readonly Argument<string> Argument = new("FILE")
    {
        Description = "A file that export, backup or salvage has written, or - for standard input. A pipe needs room " +
            "in the temporary folder (TMPDIR).",
    };

    /// <summary>
    /// Returns a stream that can seek. The checksum is at the end, so a pipe is read completely before anything of it
    /// is used.
    /// </summary>
    /// <exception cref="CommandFailedException">The file cannot be read.</exception>
    public static async Task<Stream> OpenAsync(CommandContext context)
    {
        var path = context.Get(Argument);
        var source = path != UserFiles.Standard ? UserFiles.Open(path, new FileStreamOptions())
            : Descriptors.IsInherited(0) && Console.IsInputRedirected ? Console.OpenStandardInput()
            : throw CommandFailedException.Usage("Standard input is no pipe and no file. Pipe the backup into it.");
        if (source.CanSeek)
        {
            return source;
        }

        await using (source)
        {
            return await CopyAsync(source, context.Token);
        }
    }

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
    public static string Describe(ExportHeader file) =>
        $"The {Job.NameOf(file.Kind)} of cluster {file.ClusterId} began at {file.Began:u}.";

    private static async Task<Stream> CopyAsync(Stream pipe, CancellationToken cancellationToken)
    {
        FileStream? copy = null;
        try
        {
            var path = Path.GetTempFileName(); // Only its owner can read it.
            copy = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, bufferSize: 0);
            File.Delete(path); // So that not even a kill leaves decrypted data behind.

            // WaitAsync is needed, because a read from a pipe ignores the token.
            await pipe.CopyToAsync(copy, cancellationToken).WaitAsync(cancellationToken);
            return copy;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            await (copy?.DisposeAsync() ?? ValueTask.CompletedTask);
            throw new CommandFailedException(
                ExitCodes.Failed,
                $"Nothing was changed. The pipe cannot be copied to {Path.GetTempPath()}: {failure.Message} Set " +
                "TMPDIR to a folder with room for it.");
        }
    }
}
