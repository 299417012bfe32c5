using System.Globalization;
using System.Text;
using System.Text.Json;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Admin;

/// <summary>Reads and settles the record of a transactional state in JSON, without the application's classes.</summary>
internal static class TransactionJson
{
    private const string CommittedState = "CommittedState", CommittedNumber = "CommittedSequenceId";
    private const string PendingStates = "PendingStates";

    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 1000 };

    /// <summary>Returns null unless the payload is such a record.</summary>
    public static TransactionOutline? Read(ReadOnlyMemory<byte> payload) =>
        payload.Span.IndexOf("ommit"u8) < 0 ? null : Open(payload, ReadRecord);

    /// <inheritdoc cref="TransactionReader.SettleAsync"/>
    public static byte[]? Settle(ReadOnlyMemory<byte> payload, long number) => Open(payload, record =>
    {
        var state = number == NumberOf(Find(record, CommittedNumber))
            ? Find(record, CommittedState)
            : Find(ItemsOf(Find(record, PendingStates)).Single(one => NumberOf(Find(one, "SequenceId")) == number),
                "State");
        var members = record.EnumerateObject().ToList();
        if (state.ValueKind == JsonValueKind.Undefined || !members.Exists(static one => Is(one, CommittedState)))
        {
            return null;
        }

        // Orleans' serializer leaves the number out while it is 0.
        var numberName = members.Where(static one => Is(one, CommittedNumber)).Select(static one => one.Name)
            .FirstOrDefault(members.Find(static one => Is(one, CommittedState)).Name
                .Replace("State", "SequenceId", StringComparison.Ordinal)
                .Replace("_state", "_sequence_id", StringComparison.Ordinal));
        var json = new JsonCopy(record);
        json.WriteObject(members.Where(static one => !Is(one, CommittedNumber)), member =>
        {
            if (Is(member, CommittedState))
            {
                json.Write(state);
                json.WriteRaw(string.Create(CultureInfo.InvariantCulture, $",\"{numberName}\":{number}"));
            }
            else if (Is(member, PendingStates))
            {
                WriteEmpty(json, member.Value);
            }
            else
            {
                json.Write(member.Value);
            }
        });
        return json.ToArray();
    });

    private static T? Open<T>(ReadOnlyMemory<byte> payload, Func<JsonElement, T?> use)
        where T : class
    {
        try
        {
            using var document = JsonDocument.Parse(
                payload[(payload.Span.StartsWith(Encoding.UTF8.Preamble) ? Encoding.UTF8.Preamble.Length : 0)..], Deep);
            return use(document.RootElement);
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException or FormatException)
        {
            return null; // A value has another kind than in Orleans' record, or a name is no valid Unicode.
        }
    }

    private static TransactionOutline? ReadRecord(JsonElement record)
    {
        var metadata = Find(record, "Metadata");
        var commits = Find(metadata, "CommitRecords");
        if (commits.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array))
        {
            return null;
        }

        // Orleans ignores a record without a coordinator. It is the coordinator's own, of a write that has failed.
        var committed = NumberOf(Find(record, CommittedNumber));
        var prepared =
            from one in ItemsOf(Find(record, PendingStates))
            let number = NumberOf(Find(one, "SequenceId"))
            let coordinator = Find(one, "TransactionManager")
            where number > committed && !IsNobody(coordinator)
            select new PreparedState(
                number, IdOf(Find(one, "TransactionId")), TimeOf(Find(one, "TimeStamp")), PartyOf(coordinator));

        // A dictionary also has texts such as $id. Some serializers write a list of pairs.
        var decisions = commits.ValueKind == JsonValueKind.Object && IsMissing(Find(commits, "$values"))
            ? commits.EnumerateObject().Where(static one => one.Value.ValueKind == JsonValueKind.Object)
                .Select(static one => DecisionOf(TransactionOutline.IdOf(one.Name), one.Value))
            : ItemsOf(commits).Select(static pair => DecisionOf(IdOf(Find(pair, "Key")), Find(pair, "Value")));
        return new(committed, TimeOf(Find(metadata, "TimeStamp")), [.. prepared], [.. decisions]);
    }

    private static CommitDecision DecisionOf(string id, JsonElement record) => new(
        id,
        Find(record, "WriteParticipants") is var list && (IsMissing(list) || IsReference(list))
            ? [null]
            : [.. ItemsOf(list).Select(PartyOf)]);

    private static bool IsNobody(JsonElement party) => IsMissing(party)
        || (party.ValueKind == JsonValueKind.Object && !IsReference(party) && IsMissing(Find(party, "Reference")));

    /// <summary>Knows the references of Orleans' two JSON serializers. Both garble a key that is no UTF-8.</summary>
    private static string? PartyOf(JsonElement party)
    {
        var reference = Find(party, "Reference");
        var grain = reference.ValueKind == JsonValueKind.Array
            ? TextOf(reference.EnumerateArray().FirstOrDefault())?.Split('/', 2)
            : [TextOf(Find(Find(reference, "Id"), "Type")) ?? "", TextOf(Find(Find(reference, "Id"), "Key")) ?? ""];
        return grain is [[_, ..] type, [_, ..] key] && TextOf(Find(party, "Name")) is { } name
            && !key.Contains('\uFFFD', StringComparison.Ordinal)
            ? $"{GrainStateKey.Escape(type)}/{GrainStateKey.Escape(key)}/{GrainStateKey.Escape(name)}"
            : null;
    }

    private static void WriteEmpty(JsonCopy json, JsonElement list)
    {
        if (list.ValueKind == JsonValueKind.Object)
        {
            json.WriteObject(list.EnumerateObject(), member =>
                json.WriteRaw(member.Value.ValueKind == JsonValueKind.Array ? "[]" : member.Value.GetRawText()));
        }
        else
        {
            json.WriteRaw("[]");
        }
    }

    private static List<JsonElement> ItemsOf(JsonElement list) => IsMissing(list)
        ? []
        : [.. (list.ValueKind == JsonValueKind.Object ? Find(list, "$values") : list).EnumerateArray()];

    private static string IdOf(JsonElement id) =>
        TransactionOutline.IdOf(TextOf(id) ?? throw new FormatException("A transaction has no id."));

    private static long NumberOf(JsonElement number) => IsMissing(number) ? 0
        : long.TryParse(TextOf(number), CultureInfo.InvariantCulture, out var quoted) ? quoted
        : number.GetInt64();

    private static DateTime? TimeOf(JsonElement time) => IsMissing(time) ? DateTime.MinValue
        : DateTime.TryParse(TextOf(time), CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out var utc)
            ? utc
            : null;

    private static string? TextOf(JsonElement text) => text.ValueKind == JsonValueKind.String ? text.GetString() : null;

    private static bool IsMissing(JsonElement value) =>
        value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null;

    private static bool IsReference(JsonElement value) => !IsMissing(Find(value, "$ref"));

    /// <summary>An application may have set a policy for names.</summary>
    private static bool Is(JsonProperty member, string name) =>
        member.Name.Replace("_", "", StringComparison.Ordinal).Equals(name, StringComparison.OrdinalIgnoreCase);

    private static JsonElement Find(JsonElement parent, string name) => parent.ValueKind != JsonValueKind.Object
        ? default
        : parent.EnumerateObject().Where(one => Is(one, name)).Select(static one => one.Value).FirstOrDefault();
}
