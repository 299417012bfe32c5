using System.Globalization;
using System.Text.Json;

namespace CasPaxos.Client;

/// <summary>
/// Reports an import: rows that need attention on standard output, and progress on standard error.
/// </summary>
internal sealed class ImportReport : IAsyncDisposable
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);

    private readonly CommandContext _context;
    private readonly bool _dryRun;
    private readonly Utf8JsonWriter? _json;
    private readonly Lock _lock = new();

    public ImportReport(CommandContext context, bool dryRun)
    {
        (_context, _dryRun) = (context, dryRun);
        if (context.Printer.Json)
        {
            _json = context.Printer.Stream();
            _json.WriteStartObject();
            _json.WriteString("command", "import-adonet");
            _json.WriteBoolean("dryRun", dryRun);
            _json.WriteStartArray("rows");
        }
    }

    /// <summary>Reports the result of a row. Finished and unmapped rows get no line, except in a dry run.</summary>
    public void Row(RowResult result, string name, string? reason)
    {
        if (!_dryRun && result is not (RowResult.Conflict or RowResult.Refused))
        {
            return;
        }

        lock (_lock)
        {
            if (_json is null)
            {
                var line = $"{NameOf(result)}\t{PrintedKey.Write(name)}";
                _context.Printer.Line(reason is null ? line : $"{line}\t{ShellText.Escape(reason)}");
                return;
            }

            _json.WriteStartObject();
            _json.WriteString("result", NameOf(result));
            _json.WriteString("key", name);
            _json.WriteString("reason", reason);
            _json.WriteEndObject();
            _json.Flush();
        }
    }

    /// <summary>Waits for a step of the import, and reports its progress every second.</summary>
    public async Task WatchAsync(Task running, Func<string> progress)
    {
        while (await Task.WhenAny(running, Task.Delay(ProgressInterval)) != running)
        {
            _context.Printer.Progress(progress(), share: null);
        }

        await running;
    }

    /// <summary>Prints the counts, and the reason if the import ended early.</summary>
    public async Task EndAsync(
        StateImport import, ReminderImport reminders, StateMappings mappings, int exitCode, string? reason)
    {
        var missing = mappings.States.Where(state => !import.States.ContainsKey(state)).ToList();
        if (_json is null)
        {
            _context.Printer.Line((_dryRun ? "Nothing was changed. Would be: " : "") + Text(import));
            if (reminders.Read > 0)
            {
                _context.Printer.Line(Text(reminders));
            }

            foreach (var (state, payload, count) in import.Unmapped)
            {
                var of = payload == PayloadClass.None ? "" : $" of class {ShellText.Escape(payload.FullName)}";
                _context.Printer.Line(string.Create(
                    CultureInfo.InvariantCulture, $"No --state for '{ShellText.Escape(state)}': {count} rows{of}"));
            }
        }
        else
        {
            Write(_json, import, reminders, exitCode, reason);
            await _json.FlushAsync(CancellationToken.None);
            _context.Printer.Line("");
        }

        foreach (var state in reason is null ? missing : [])
        {
            _context.Printer.Note($"There is no row of state '{state}'.");
        }

        if (reason is not null)
        {
            _context.Printer.Note(reason);
        }
    }

    public ValueTask DisposeAsync() => _json?.DisposeAsync() ?? ValueTask.CompletedTask;

    public static string Text(StateImport import) => Text(import.Read, "rows", import.Count);

    public static string Text(ReminderImport import) => Text(import.Read, "reminders", import.Count);

    private static void Write(
        Utf8JsonWriter json, StateImport import, ReminderImport reminders, int exitCode, string? reason)
    {
        json.WriteEndArray();
        WriteCounts(import.Read, import.Count);
        json.WriteStartObject("reminders");
        WriteCounts(reminders.Read, reminders.Count);
        json.WriteEndObject();
        json.WriteStartObject("unmappedStates");
        foreach (var state in import.Unmapped.GroupBy(static one => one.State))
        {
            json.WriteNumber(state.Key, state.Sum(static one => one.Rows));
        }

        json.WriteEndObject();
        json.WriteString("outcome", CommandRunner.OutcomeName(exitCode));
        json.WriteNumber("exitCode", exitCode);
        if (reason is not null)
        {
            json.WriteString("reason", Redaction.Apply(reason));
        }

        json.WriteEndObject();

        void WriteCounts(long read, Func<RowResult, long> count)
        {
            json.WriteNumber("read", read);
            foreach (var result in Enum.GetValues<RowResult>())
            {
                json.WriteNumber(NameOf(result), count(result));
            }
        }
    }

    private static string Text(long read, string what, Func<RowResult, long> count) =>
        string.Create(CultureInfo.InvariantCulture, $"{read} {what}: ") + string.Join(
            ", ",
            from result in Enum.GetValues<RowResult>()
            where result != RowResult.Outdated || count(result) > 0
            select string.Create(CultureInfo.InvariantCulture, $"{count(result)} {NameOf(result)}"));

    private static string NameOf(RowResult result) => result switch
    {
        RowResult.Created => "created",
        RowResult.Same => "same",
        RowResult.Overwritten => "overwritten",
        RowResult.Cleared => "cleared",
        RowResult.Unmapped => "unmapped",
        RowResult.Conflict => "conflict",
        RowResult.Outdated => "outdated",
        _ => "refused",
    };
}
