using System.CommandLine;
using System.Globalization;
using CasPaxos.Logs;

namespace CasPaxos.Client;

/// <summary>
/// Lists, shows, trims and deletes logs. <see cref="LogEntryCommands"/> reads and appends their entries.
/// </summary>
internal static class LogCommand
{
    public static readonly Argument<string> Name = new("NAME")
    {
        Description = "The name of the log.",
        CustomParser = static result => PrintedKey.Read(result.Tokens[0].Value),
    };

    private static readonly Option<string?> Prefix = new("--prefix")
    {
        Description = "Lists only logs whose names begin with this text.",
        HelpName = "TEXT",
    };

    private static readonly Option<long> Before = new("--before")
    {
        Description = "The first index to keep.",
        HelpName = "INDEX",
        Required = true,
    };

    private static readonly Option<bool> Force = new("--force")
    {
        Description = "Also changes a log that has an exclusive writer, or belongs to a provider for Orleans.",
    };

    public static Command Create() => new("log", "Reads and changes append-only logs.")
    {
        CommandLineProgram.Of("list", "Lists the logs.", context => RunAsync(context, ListAsync), Prefix),
        CommandLineProgram.Of(
            "show", "Shows the indexes, sizes and metadata of a log.", context => RunAsync(context, ShowAsync), Name),
        LogEntryCommands.Append(),
        LogEntryCommands.Read(),
        LogEntryCommands.Follow(),
        CommandLineProgram.Of("trim", "Removes the entries before an index.", TrimAsync, Name, Before, Force),
        CommandLineProgram.Of(
            "delete", "Deletes a log with all its entries.", context => RunAsync(context, DeleteAsync), Name, Force),
    };

    /// <summary>Connects, runs a command, and gives the failures of logs their exit codes.</summary>
    public static async Task<int> RunAsync(CommandContext context, Func<CommandContext, LogClient, Task<int>> body)
    {
        if (context.Parsed.GetResult(Name) is not null)
        {
            _ = LogKeys.Of(context.Get(Name)); // A wrong name needs no connection.
        }

        await using var service = await context.ConnectAsync();
        await using var logs = new LogClient(service.Registers, new LogOptions { Timeout = context.Settings.Timeout });
        try
        {
            return await body(context, logs);
        }
        catch (LogException failure)
        {
            var exitCode = failure switch
            {
                LogConflictException or LogTrimmedException => ExitCodes.Refused,
                LogUnavailableException => ExitCodes.Unavailable,
                LogOutcomeUnknownException => ExitCodes.Unknown,
                _ => ExitCodes.Failed,
            };
            throw new CommandFailedException(exitCode, ShellText.Escape(CommandRunner.Sentence(failure)));
        }
    }

    /// <summary>Opens the log that the command names, which must exist.</summary>
    public static async Task<(Log Log, LogState State)> OpenAsync(CommandContext context, LogClient logs)
    {
        var log = logs.GetLog(context.Get(Name));
        return (log, await log.GetStateAsync(context.Token) ?? throw new CommandFailedException(
            ExitCodes.Absent, $"There is no log {ShellText.Quote(log.Name)}. 'caspaxos log list' shows all."));
    }

    public static long? Index(CommandContext context, Option<long?> option) =>
        context.Get(option) is var index && index < 0
            ? throw CommandFailedException.Usage($"{option.Name} is {index}, but an index is 0 or more.")
            : index;

    private static async Task<int> ListAsync(CommandContext context, LogClient logs)
    {
        var table = new TextTable("NAME", "FIRST", "NEXT", "BYTES", "SNAPSHOT", "LAST APPEND");
        var documents = new List<object>();
        await foreach (var state in logs.ListAsync(context.Get(Prefix) ?? "", context.Token))
        {
            documents.Add(DocumentOf(state));
            table.Add(
                PrintedKey.Write(state.Name),
                $"{state.First}",
                $"{state.Next}",
                $"{state.Bytes}",
                state.SnapshotIndex is { } index ? $"{index}" : "-",
                Describe(state.LastAppend));
        }

        return context.Finish(ExitCodes.Applied, new { logs = documents }, table.Lines());
    }

    private static async Task<int> ShowAsync(CommandContext context, LogClient logs)
    {
        var (_, state) = await OpenAsync(context, logs);
        return context.Finish(ExitCodes.Applied, DocumentOf(state),
        [
            $"name: {PrintedKey.Write(state.Name)}",
            $"id: {state.Id:N}",
            $"entries: {state.Next - state.First}, from index {state.First}, {state.Bytes} bytes",
            $"next index: {state.Next}",
            $"last append: {Describe(state.LastAppend)}",
            state.SnapshotIndex is { } index ? $"snapshot: before {index}, {state.SnapshotBytes} bytes" : "snapshot: -",
            $"exclusive writer: {(state.HasWriter ? "yes" : "no")}",
            .. state.Metadata.Select(static one => $"metadata: {ShellText.Escape($"{one.Key} = {one.Value}")}"),
        ]);
    }

    private static Task<int> TrimAsync(CommandContext context) => context.Get(Before) < 0
        ? throw CommandFailedException.Usage($"--before is {context.Get(Before)}, but an index is 0 or more.")
        : RunAsync(context, static async (context, logs) =>
        {
            var (log, state) = await OpenAsync(context, logs);
            RequireSnapshot(state, context.Get(Before));
            var trimmed = await ChangeAsync(
                context, log, state, () => log.TrimAsync(state, context.Get(Before), context.Token));
            return context.Finish(ExitCodes.Applied, DocumentOf(trimmed), [$"first index: {trimmed.First}"]);
        });

    /// <summary>Only the grain's own code can say what its entries have done, so no option overrides this.</summary>
    private static void RequireSnapshot(LogState state, long before)
    {
        if (state.Name.Split('/') is ["orleans", "events" or "journals", _, ..]
            && state.SnapshotBytes == 0 && before > state.First)
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                $"Log {ShellText.Quote(state.Name)} is a journal without a snapshot, so its state needs every entry. " +
                "Nothing was changed. Let the grain trim it, with KeepEvents or CompactionBytes, or delete the log.");
        }
    }

    private static async Task<int> DeleteAsync(CommandContext context, LogClient logs)
    {
        var (log, state) = await OpenAsync(context, logs);
        await ChangeAsync(context, log, state, () => log.DeleteAsync(expected: null, context.Token));
        return context.Finish(ExitCodes.Applied, new { deleted = true }, ["deleted"]);
    }

    /// <summary>Removes entries, and then their parts: the program ends before its background work would.</summary>
    private static async Task<T> ChangeAsync<T>(CommandContext context, Log log, LogState state, Func<Task<T>> change)
    {
        if (!context.Get(Force) && (state.HasWriter || state.Name.StartsWith("orleans/", StringComparison.Ordinal)))
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                $"Log {ShellText.Quote(log.Name)} belongs to a writer that may need its entries. " +
                "Nothing was changed. Add --force to change it nevertheless.");
        }

        T result;
        try
        {
            result = await change();
        }
        catch (OperationCanceledException)
        {
            throw new CommandFailedException(
                ExitCodes.Interrupted, "Interrupted. The log may have been changed. Repeat the command.");
        }

        try
        {
            await log.Register.Context.Parts.CollectAsync(log.Register.Key, context.Token);
        }
#pragma warning disable CA1031 // The change is applied, whatever has stopped the cleaning up.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            context.Printer.Note($"Some parts are left for the collector. {CommandRunner.Sentence(failure)}");
        }

        return result;
    }

    private static string Describe(DateTimeOffset? time) => time?.ToString("u", CultureInfo.InvariantCulture) ?? "-";

    private static object DocumentOf(LogState state) => new
    {
        state.Name,
        Id = $"{state.Id:N}",
        state.First,
        state.Next,
        state.Bytes,
        state.LastAppend,
        state.SnapshotIndex,
        state.SnapshotBytes,
        state.HasWriter,
        state.Metadata,
    };
}
