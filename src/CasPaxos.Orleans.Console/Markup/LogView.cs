using System.Text;
using System.Text.Json;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using Orleans.Metadata;
using Orleans.Serialization;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web;

/// <summary>Shows the latest entries of a log, and its snapshot. It creates no objects from them.</summary>
internal sealed class LogView(Serializer serializer, GrainClassMap classes)
{
    /// <summary>A live page reads all again every few seconds.</summary>
    private const int BytesMax = 4 * 1024 * 1024;

    private const int EntryCharsMax = 4000;

    public static readonly LogOptions Patience = new() { Timeout = TimeSpan.FromSeconds(5) };

    private readonly BinaryInspector _inspector = new(serializer);

    public static string TitleOf(RegisterKey key) => StoredKinds.Events.Has(key.Text) ? "Events" : "Entries";

    /// <param name="registers">Has the parts of the log.</param>
    /// <param name="key">The register of the log.</param>
    /// <param name="root">Its value.</param>
    /// <param name="entriesMax">How many of the latest entries.</param>
    /// <param name="stop">Stops the work.</param>
    public async Task<Html> ShowAsync(
        IRegisterClient registers, RegisterKey key, ReadOnlyMemory<byte> root, int entriesMax, CancellationToken stop)
    {
        await using var logs = new LogClient(registers, Patience);
        try
        {
            var state = new LogState(LogRootFormat.Decode(root));
            var log = logs.GetLog(state.Name);
            var owner = GrainOwner.Of(key.Text, root);
            var fitting = await log.FindOffsetAsync(state, state.NextOffset - BytesMax, stop);
            var from = Math.Max(state.First, Math.Clamp(fitting, state.Next - entriesMax, state.Next - 1));
            var rows = await log.ReadAsync(state, from, stop)
                .Select(object?[] (entry) => [entry.Index, $"{entry.Time:u}", ShowEntry(owner, entry.Data)])
                .Reverse().ToListAsync(stop);
            var title = $"{TitleOf(key)}: the latest {rows.Count:N0} of {state.Next:N0}";
            var snapshot = state.SnapshotIndex is not { } index ? null : H($"""
                <h2>Snapshot of the first {index:N0}</h2>{(state.SnapshotBytes > BytesMax
                    ? H($"<p>It has {state.SnapshotBytes:N0} bytes. This page shows up to {BytesMax:N0}.</p>")
                    : ShowSnapshot(owner, (await log.ReadSnapshotAsync(state, stop))!.Data))}
                """);
            return H($"{Table(title, ["Index", "Time", "Content"], rows)}{snapshot}");
        }
        catch (Exception failure) when (failure is LogException or FormatException or IOException)
        {
            return Notice(Sentence(failure), isGood: false)!;
        }
    }

    /// <summary>Each record of a durable grain begins with the name of its format, and a zero byte.</summary>
    private static ReadOnlyMemory<byte> SkipFormat(GrainOwner? owner, ReadOnlyMemory<byte> record) =>
        owner?.Kind is JournalKind ? record[(record.Span.IndexOf((byte)0) + 1)..] : record;

    private static bool IsJson(ReadOnlyMemory<byte> payload)
    {
        var json = new Utf8JsonReader(payload.Span, new JsonReaderOptions { MaxDepth = int.MaxValue });
        try
        {
            return json.Read() && json.TrySkip() && !json.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>The first byte tells an event from a state that replaces all before it.</summary>
    private Html ShowEntry(GrainOwner? owner, ReadOnlyMemory<byte> record)
    {
        var text = (owner?.Kind is EventLogKind ? record.Span : []) switch
        {
            [1, ..] => $"{ValueText.Of(Decode(record[1..], owner!, isEvent: true))}",
            [2, _, _, _, _] => "(the log was cleared)",
            [2, _, _, _, _, ..] => $"(a new state) {ValueText.Of(Decode(record[5..], owner!, isEvent: false))}",
            _ => $"{ValueText.Of(SkipFormat(owner, record))}",
        };
        return H($"""<code class="entry">{ValueView.Cut(text, EntryCharsMax)}</code>""");
    }

    private Html ShowSnapshot(GrainOwner? owner, ReadOnlyMemory<byte> data)
    {
        var state = owner?.Kind is EventLogKind
            ? Decode(JournalSnapshot.PayloadOf(data), owner, isEvent: false)
            : SkipFormat(owner, data);
        return ValueView.Of(state, grainState: null)[0].Content;
    }

    /// <summary>Orleans' binary serializer stores no names of members, so this silo's classes supply them.</summary>
    private ReadOnlyMemory<byte> Decode(ReadOnlyMemory<byte> payload, GrainOwner owner, bool isEvent)
    {
        if (IsJson(payload))
        {
            return payload;
        }

        try
        {
            var root = WireField.Parse(payload);
            var named = root.Flatten().Select(static field => field.Type).OfType<WireTypeName>()
                .Where(static name => name.Number > 0).Distinct().OrderBy(static name => name.Number)
                .Select(name => _inspector.FindType(name) ?? typeof(object));
            var declared = FindArguments(owner.Id.Type)?[isEvent ? 1 : 0] ?? typeof(object);
            var kind = isEvent && root.Type is { Number: > 0 } own ? $"{own.Text} " : "";
            return BinaryStateText.TryRender(_inspector.Describe(declared, [.. named]), payload) is { } json
                ? (byte[])[.. Encoding.UTF8.GetBytes(kind), .. json.Span]
                : payload;
        }
        catch (Exception other) when (other is FormatException or IOException or TypeLoadException)
        {
            return payload; // Another serializer has written it, or a class cannot be loaded.
        }
    }

    /// <summary>Returns the types of the state and of the events; null if this silo lacks the grain's class.</summary>
    private Type[]? FindArguments(GrainType grain)
    {
        _ = classes.TryGetGrainClass(grain, out var type);
        while (type is { Name: not "JournaledGrain`2" })
        {
            type = type.BaseType;
        }

        return type?.GenericTypeArguments;
    }
}
