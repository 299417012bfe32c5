using System.Numerics;
using System.Text;
using System.Text.Json.Nodes;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Reads and settles the record of a transactional state in Orleans' binary format, without the application's classes.
/// The patterns follow the <c>[Id]</c>s of Orleans' classes.
/// </summary>
internal static class TransactionWire
{
    /// <summary>The header of an object that has its declared type.</summary>
    private const byte Start = (int)WireKind.Fields << 5;

    /// <summary>Returns null unless the payload is such a record.</summary>
    public static TransactionOutline? Read(GrainStateRecord record)
    {
        if (record.Payload.Span is not [Start, ..]
            || (record.IsBinary && record.Shape.Span.IndexOf("CommitRecords"u8) < 0))
        {
            return null;
        }

        try
        {
            return WireField.Parse(record.Payload).Groups
                is [[{ Id: 0 }, { Id: 1 } committed, { Id: 2 } metadata, { Id: 3 } pending]]
                && metadata.Content.Groups is [[{ Id: 0, Kind: WireKind.Fixed64 } time, { Id: 1 } commits]]
                ? new(
                    NumberOf(committed),
                    TimeOf(time),
                    [.. ItemsOf(pending, WireCollection.List).Select(PreparedOf).OfType<PreparedState>()
                        .Where(one => one.Number > NumberOf(committed))],
                    [.. ItemsOf(commits, WireCollection.Dictionary).Chunk(2).Select(DecisionOf)])
                : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <inheritdoc cref="TransactionReader.SettleAsync"/>
    public static GrainStateRecord? Settle(GrainStateRecord record, long number)
    {
        var root = WireField.Parse(record.Payload);
        if (root.Flatten().Exists(MayNumberType) || !record.Payload.Span.SequenceEqual(new WireWriter(root).ToArray()))
        {
            return null;
        }

        var fields = root.Groups[0];
        if (number != NumberOf(fields[1]))
        {
            if (ItemsOf(fields[3], WireCollection.List).Select(static one => one.Content.Groups[0])
                .Where(one => NumberOf(one[0]) == number).ToList() is not [var chosen])
            {
                return null;
            }

            (fields[0], fields[1]) = (chosen[4].WithId(0), chosen[0].WithId(1));
        }

        fields[3].Content.Groups[0].Clear();
        var writer = new WireWriter(root);

        // The shape has a line for the record, and one for each type that the payload names.
        var lines = Encoding.UTF8.GetString(record.Shape.Span).Split('\n');
        var kept = writer.Named.Select(name => lines.ElementAtOrDefault(name.Number) ?? "?").Prepend(lines[0]);
        return record with
        {
            Payload = writer.ToArray(),
            Shape = record.IsBinary ? Encoding.UTF8.GetBytes(string.Join('\n', kept)) : default,
        };
    }

    /// <summary>A value of <see cref="Type"/> may be the number of a named type, and such numbers change.</summary>
    private static bool MayNumberType(WireField field) =>
        field.Groups is [[{ Id: 0, Number: WireField.NamedBefore }, { Id: 2, Kind: WireKind.Number }]];

    /// <summary>Orleans ignores a record without a coordinator.</summary>
    private static PreparedState? PreparedOf(WireField record) =>
        record.Content.Groups is not [[{ Id: 0 } number, { Id: 1 } id, { Id: 2 } time, { Id: 3 } party, { Id: 4 }]]
            ? throw Wrong()
        : party.Groups is [[_, { Id: 1, IsNull: true }, _]] ? null
        : new(NumberOf(number), TransactionOutline.IdOf(TextOf(id, "String")), TimeOf(time), PartyOf(party));

    private static CommitDecision DecisionOf(WireField[] entry) =>
        entry[1].Content.Groups is [[{ Id: 0, Kind: WireKind.Fixed64 }, { Id: 1 } participants]]
            ? new(TextOf(entry[0], "Guid"), [.. ItemsOf(participants, WireCollection.List).Select(PartyOf)])
            : throw Wrong();

    private static string? PartyOf(WireField party) =>
        party.Groups is [[{ Id: 0 } name, { Id: 1 } reference, { Id: 2 }]]
        && WireValues.TryDecode(reference.Content, "GrainReference") is JsonObject decoded
        && ((string?)decoded["Id"]?["Type"], (string?)decoded["Id"]?["Key"]) is ({ } type, { } key)
        && !key.Contains('\uFFFD', StringComparison.Ordinal)
            ? $"{GrainStateKey.Escape(type)}/{GrainStateKey.Escape(key)}/{GrainStateKey.Escape(TextOf(name, "String"))}"
            : null;

    private static List<WireField> ItemsOf(WireField collection, string kind) =>
        (collection.Content.Groups is [var fields] ? WireCollection.Find(kind)?.TryList(fields) : null)
        ?? throw Wrong();

    private static long NumberOf(WireField field) =>
        WireValues.TryDecode(field, "Int64") is BigInteger number ? (long)number : throw Wrong();

    private static string TextOf(WireField field, string type) =>
        WireValues.TryDecode(field.Content, type) as string ?? throw Wrong();

    private static DateTime? TimeOf(WireField field) =>
        WireValues.TryDecode(field, "DateTime") is null ? null : DateTime.FromBinary((long)field.Number);

    private static FormatException Wrong() => new("The payload is not a record of a transactional state.");
}
