using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;
using static System.FormattableString;

namespace CasPaxos.Orleans.PointInTime;

/// <summary>A register of a backup, for people.</summary>
/// <param name="Key">The register.</param>
/// <param name="Owner">Its grain; null for none.</param>
/// <param name="Content">Its whole value. For a log, a summary and then each entry.</param>
internal sealed record PastRegister(string Key, GrainOwner? Owner, IReadOnlyList<string> Content);

/// <summary>Shows what registers hold. It creates no objects of an application, so a backup can run no code.</summary>
internal static class PastRegisters
{
    private const string Cleared = "(cleared)";

    /// <summary>Returns the lines of the wanted registers, and of their parts.</summary>
    /// <param name="lines">A backup.</param>
    /// <param name="wants">Gets a key and its value. For a part, it gets the key of the root without a value.</param>
    public static IEnumerable<ExportLine> Select(
        IEnumerable<ExportLine> lines, Func<string, ReadOnlyMemory<byte>, bool> wants) =>
        lines.Where(line => wants(line.IsOfPart ? line.Owner.Text : line.Key!, line.Value ?? default));

    /// <summary>True for the marker of a state that was cleared.</summary>
    public static bool IsCleared(string key, ReadOnlyMemory<byte> value) =>
        GrainStateRecord.HasKnownHead(value.Span) && GrainOwner.Of(key, value) is { IsState: true }
        && GrainStateRecord.Parse(new RegisterKey(key), value, withContent: false).Cleared;

    /// <summary>Describes a value without its parts.</summary>
    public static string Summarize(string key, ReadOnlyMemory<byte> value)
    {
        try
        {
            if (RootImport.IsLog(value) && LogRootFormat.Decode(value) is var log)
            {
                return Invariant($"(a log of {log.Next:N0} {(log.Next == 1 ? "entry" : "entries")}") +
                    (log.First > 0 ? Invariant($", {log.First:N0} of them trimmed") : "") +
                    $"{(log.LastAppend is { } time ? $", the last from {time:u}" : "")})";
            }

            return RootImport.ManifestOf(value) is { } large ? Invariant($"(a large value of {large.Length:N0} bytes)")
                : GrainOwner.Of(key, value) is not { IsState: true } ? $"{ValueText.Of(value)}"
                : GrainStateRecord.Parse(new RegisterKey(key), value) is { Cleared: false } state
                    ? $"{ValueText.Of(state.ToReadable())}"
                : Cleared;
        }
        catch (Exception wrong) when (wrong is FormatException or InvalidDataException)
        {
            return $"{ValueText.Of(value)}";
        }
    }

    /// <summary>Reads a few registers whole.</summary>
    /// <param name="lines">The result of <see cref="Select"/>.</param>
    /// <param name="entriesMax">How many of the last entries of each log.</param>
    /// <param name="stop">Stops the work.</param>
    public static async Task<List<PastRegister>> ReadAsync(
        IEnumerable<ExportLine> lines, long entriesMax, CancellationToken stop)
    {
        using var spool = new PartSpool(buckets: 1024);
        var found = new List<PastRegister>();
        foreach (var line in Spool(lines, spool, stop))
        {
            found.Add(await ReadAsync(line, spool, entriesMax, stop));
        }

        return found;
    }

    /// <summary>Puts the parts into a spool, and returns the other lines that have something to show.</summary>
    public static List<ExportLine> Spool(IEnumerable<ExportLine> lines, PartSpool spool, CancellationToken stop)
    {
        var roots = new List<ExportLine>();
        foreach (var line in lines)
        {
            stop.ThrowIfCancellationRequested();
            roots.AddRange(line.IsOfPart || line is { Value: null, Unreadable: null } ? [] : [line]);
            if (line.Part is { } part)
            {
                spool.Add(new RegisterKey(line.Key!), part);
            }
        }

        return roots;
    }

    /// <summary>Reads one result of <see cref="Spool"/> whole.</summary>
    public static async Task<PastRegister> ReadAsync(
        ExportLine line, PartSpool spool, long entriesMax, CancellationToken stop) => new(
        line.Key!,
        GrainOwner.Of(line.Key!, line.Value ?? default),
        line.Value is { } value
            ? await ReadAsync(spool, new RegisterKey(line.Key!), value, entriesMax, stop)
            : [$"(unreadable: {line.Unreadable})"]);

    private static async Task<List<string>> ReadAsync(
        PartSpool spool, RegisterKey key, ReadOnlyMemory<byte> value, long entriesMax, CancellationToken stop)
    {
        var copy = new RegisterCopy(key, value, spool);
        if (!Root.IsRoot(value.Span))
        {
            return [Summarize(key.Text, value)];
        }

        if (!RootImport.IsLog(value))
        {
            var whole = await copy.ReadWholeAsync(stop);
            return [whole.Exists ? Summarize(key.Text, whole.Payload) : "(no value)"];
        }

        await using var logs = new LogClient(copy);
        var (stored, content) = (LogRootFormat.Decode(value), new List<string> { Summarize(key.Text, value) });
        var isEvents = StoredKinds.Events.Has(key.Text);
        await foreach (var entry in logs.GetLog(stored.Name)
            .ReadAsync(Math.Max(stored.First, stored.Next - entriesMax), cancellationToken: stop))
        {
            // The first byte of an entry of a journaled grain says that it is an event.
            content.Add($"{entry.Index} {entry.Time:u} " +
                ValueText.Of(isEvents && entry.Data.Span is [1, ..] ? entry.Data[1..] : entry.Data));
        }

        return content;
    }
}
