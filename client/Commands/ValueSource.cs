using System.CommandLine;
using System.Text;
using CasPaxos.Local;

namespace CasPaxos.Client;

/// <summary>Reads a command's value from an argument, standard input or a file. Exactly one must be given.</summary>
internal sealed class ValueSource
{
    /// <summary>No cluster accepts a larger value.</summary>
    private const int BytesMax = 64 * 1024 * 1024;

    private readonly Argument<string?> _value = new("VALUE")
    {
        Description = "The value, as UTF-8. Write -- before a value that begins with a dash.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> _stdin = new("--stdin") { Description = "Read the value from standard input." };

    private readonly Option<string?> _file = new("--file")
    {
        Description = "Read the value from a file.",
        HelpName = "FILE",
    };

    public void AddTo(Command command)
    {
        command.Add(_value);
        command.Add(_stdin);
        command.Add(_file);
    }

    /// <summary>Reads the bytes of the value.</summary>
    /// <exception cref="CommandFailedException">There is no value or more than one, or it cannot be read.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var (value, stdin, file) = (parsed.GetValue(_value), parsed.GetValue(_stdin), parsed.GetValue(_file));
        if ((value is null ? 0 : 1) + (stdin ? 1 : 0) + (file is null ? 0 : 1) != 1)
        {
            throw CommandFailedException.Usage(
                "Give exactly one value: as VALUE (\"\" for an empty one), with --stdin or with --file FILE.");
        }

        try
        {
            if (value is not null)
            {
                return Encoding.UTF8.GetBytes(value);
            }

            if (stdin && !Descriptors.IsInherited(0))
            {
                throw CommandFailedException.Usage("Standard input is closed: there is no value to read.");
            }

            if (stdin && OperatingSystem.IsWindows() && !Console.IsInputRedirected)
            {
                return await Task.Run(WindowsConsole.ReadTyped, cancellationToken).WaitAsync(cancellationToken)
                    ?? throw new OperationCanceledException();
            }

            // On Windows, the file could otherwise not be read while a program has it open for writing.
            await using var stream = stdin
                ? Console.OpenStandardInput()
                : File.Open(file!, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            return await ReadAsync(stream, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            throw new CommandFailedException(ExitCodes.Interrupted, "Interrupted. Nothing was changed.");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw CommandFailedException.Usage($"The value cannot be read: {failure.Message}");
        }
    }

    private static async Task<ReadOnlyMemory<byte>> ReadAsync(Stream stream, CancellationToken cancellationToken)
    {
        // A file has its length, so its buffer need not grow.
        var length = stream.CanSeek ? stream.Length : 0;
        RequireFit(length);
        using var bytes = new MemoryStream((int)length);
        var buffer = new byte[81_920];
        int count;

        // WaitAsync is needed, because a read from a terminal ignores the token.
        while ((count = await stream.ReadAsync(buffer, cancellationToken).AsTask().WaitAsync(cancellationToken)) > 0)
        {
            RequireFit(bytes.Length + count);
            bytes.Write(buffer, 0, count);
        }

        return bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
    }

    private static void RequireFit(long length)
    {
        if (length > BytesMax)
        {
            throw CommandFailedException.Usage($"A value has at most {BytesMax} bytes, and the limit of the " +
                "cluster may be lower (1 MiB if it is not set).");
        }
    }
}
