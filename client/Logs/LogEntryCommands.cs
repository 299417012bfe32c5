using System.CommandLine;
using System.Text;
using CasPaxos.Logs;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>Appends, reads and follows the entries of a log.</summary>
internal static class LogEntryCommands
{
    /// <summary>A short line takes many times its size in memory, so the limit of a value is not enough.</summary>
    private const int LinesMax = 1_000_000;

    private static readonly Option<bool> Lines = new("--lines")
    {
        Description = "Makes each line of the value an entry. All are appended together. At most 1,000,000 lines.",
    };

    private static readonly Option<long?> At = new("--at")
    {
        Description = "Appends only if the first entry gets this index.",
        HelpName = "INDEX",
    };

    private static readonly Option<string?> Id = new("--id")
    {
        Description = "With --at: repeats an append of unknown outcome, which has printed both.",
        HelpName = "ID",
    };

    private static readonly Option<long?> From = new("--from")
    {
        Description = "The first index. Default: for read the first retained entry, for follow the next new one.",
        HelpName = "INDEX",
    };

    private static readonly Option<long?> Count = new("--count")
    {
        Description = "Ends after so many entries.",
        HelpName = "N",
    };

    private static readonly Option<bool> Raw = new("--raw")
    {
        Description = "Prints only the bytes of the entries, without anything between them.",
    };

    public static Command Append()
    {
        var (command, value) = (
            new Command("append", "Appends an entry, and prints its index. Creates the log if there is none.")
            {
                LogCommand.Name,
            },
            new ValueSource());
        value.AddTo(command);
        Array.ForEach<Option>([Lines, At, Id], command.Add);
        CommandLineProgram.SetAction(command, async context =>
        {
            var at = LogCommand.Index(context, At);
            var batch = BatchOf(context, await value.ReadAsync(context.Parsed, context.Token), at);
            return await LogCommand.RunAsync(
                context, (_, logs) => AppendAsync(context, logs.GetLog(context.Get(LogCommand.Name)), batch, at));
        });
        return command;
    }

    public static Command Read() => Printing(
        "read", "Prints entries, one per line: index, tab, value.", async (context, logs, from) =>
        {
            var (log, state) = await LogCommand.OpenAsync(context, logs);
            return log.ReadAsync(state, from ?? state.First, context.Token);
        });

    public static Command Follow() => Printing(
        "follow", "Prints new entries until Ctrl-C. Waits for the log to be created.", async (context, logs, from) =>
        {
            var log = logs.GetLog(context.Get(LogCommand.Name));
            var state = await log.GetStateAsync(context.Token); // Fails in time, while the watch would wait.
            return log.FollowAsync(from ?? state?.Next ?? 0, context.Token);
        });

    /// <summary>Splits text into lines as editors save it: with or without a byte order mark and CR.</summary>
    internal static List<ReadOnlyMemory<byte>> SplitLines(ReadOnlyMemory<byte> text)
    {
        if (text.Span is [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..])
        {
            text = Encoding.Convert(text.Span[0] == 0xFF ? Encoding.Unicode : Encoding.BigEndianUnicode,
                Encoding.UTF8, text.ToArray());
        }

        var lines = new List<ReadOnlyMemory<byte>>();
        for (text = text.Span.StartsWith(Encoding.UTF8.Preamble) ? text[3..] : text; !text.IsEmpty;)
        {
            if (lines.Count == LinesMax)
            {
                throw CommandFailedException.Usage(
                    $"--lines takes at most {LinesMax} lines, and the value has more. Nothing was appended. Split " +
                    "it, and append the parts one after the other.");
            }

            var end = text.Span.IndexOf((byte)'\n');
            var line = end < 0 ? text : text[..end];
            lines.Add(line.Span.EndsWith((byte)'\r') ? line[..^1] : line);
            text = end < 0 ? default : text[(end + 1)..];
        }

        return lines;
    }

    private static LogBatch BatchOf(CommandContext context, ReadOnlyMemory<byte> value, long? at)
    {
        var entries = context.Get(Lines) ? SplitLines(value) : [value];
        return entries.Count == 0 ? throw CommandFailedException.Usage("The value has no line. Nothing was appended.")
            : context.Get(Id) is not { } text ? new LogBatch(entries)
            : at is null ? throw CommandFailedException.Usage("--id needs --at. Use both as they were printed.")
            : Guid.TryParse(text, out var id) ? new LogBatch(entries) { Id = id }
            : throw CommandFailedException.Usage(
                $"--id is {ShellText.Quote(text)}, but must be 32 hexadecimal digits.");
    }

    private static async Task<int> AppendAsync(CommandContext context, Log log, LogBatch batch, long? at)
    {
        try
        {
            var (applied, index, _) = await log.AppendAsync(batch, at, context.Token);
            return applied
                ? context.Finish(ExitCodes.Applied, new { index, count = batch.Count }, [$"{index}"])
                : throw new CommandFailedException(
                    ExitCodes.Refused, $"Refused: the next index is {index}, and not {at}. Nothing was appended.");
        }
        catch (Exception failure) when (
            failure is OperationCanceledException or LogOutcomeUnknownException { IsPermanent: false }
            && batch.AttemptOn(log.Register.Key).InDoubt is { } sent)
        {
            throw new CommandFailedException(
                failure is OperationCanceledException ? ExitCodes.Interrupted : ExitCodes.Unknown,
                "It is unknown whether the value was appended. To append it at most once, repeat the command with " +
                $"--at {sent.Root.Next - batch.Count} --id {batch.Id:N}");
        }
    }

    private static Command Printing(
        string name,
        string description,
        Func<CommandContext, LogClient, long?, Task<IAsyncEnumerable<LogEntry>>> open)
    {
        return CommandLineProgram.Of(name, description, RunAsync, LogCommand.Name, From, Count, Raw);

        Task<int> RunAsync(CommandContext context)
        {
            var (from, left) = (LogCommand.Index(context, From), context.Get(Count));
            var mistake = left < 1 ? $"--count is {left}, but must be 1 or more."
                : context.Get(Raw) && context.Printer.Json ? "Use either --raw or --json."
                : null;
            return mistake is not null ? throw CommandFailedException.Usage(mistake) : LogCommand.RunAsync(
                context, async (_, logs) => await PrintAsync(context, await open(context, logs, from), left));
        }
    }

    private static async Task<int> PrintAsync(CommandContext context, IAsyncEnumerable<LogEntry> entries, long? left)
    {
        await foreach (var (index, data, time, _) in entries)
        {
            context.Printer.Raw(context.Get(Raw) ? data
                : context.Printer.Json ? Documents.Write(Documents.Join(new { index, time }, ValueText.Of(data)))
                : Encoding.UTF8.GetBytes($"{index}\t{ShellText.Escape($"{ValueText.Of(data)}")}\n"));
            if (--left == 0)
            {
                break;
            }
        }

        return ExitCodes.Applied;
    }
}
