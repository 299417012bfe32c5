using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Changes;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Moving;

/// <summary>How far a move has come in the whole cluster. The stage never goes back.</summary>
internal enum MoveStage
{
    /// <summary>The source has the data.</summary>
    Prepared,

    /// <summary>No write to the source is acknowledged any more.</summary>
    Moving,

    /// <summary>A silo has started without the source.</summary>
    Done,

    /// <summary>A silo has started without a phase. It may delete markers, so nobody may read the source.</summary>
    Ended,
}

/// <summary>What moves: a grain storage, or the reminders.</summary>
/// <param name="Service">The service id.</param>
/// <param name="Storage">The name of the grain storage; null for the reminders.</param>
/// <param name="KeyPrefix">The <c>KeyPrefix</c> of the grain storage; null for the reminders.</param>
internal sealed record MoveSubject(string Service, string? Storage, string? KeyPrefix)
{
    /// <summary>The prefix of all records. Their keys have three slashes, which no key of a state has.</summary>
    public const string Prefix = ReservedKeys.Grains + "#move/";

    /// <summary>The name of a cleared state that says that its whole grain was forgotten during the move.</summary>
    public const string ForgottenState = "\0forgotten";

    private const int PartMax = 400;

    [JsonIgnore]
    public RegisterKey Key => new($"{Prefix}{Part(Service)}/{(Storage is null ? "#reminders" : Part(Storage))}");

    /// <summary>The prefix of the registers of the data. Storages with one <see cref="KeyPrefix"/> share it.</summary>
    [JsonIgnore]
    public string DataPrefix
    {
        get
        {
            if (KeyPrefix is null)
            {
                return $"{ReservedKeys.Reminders}{Uri.EscapeDataString(Service)}/";
            }

            var prefix = new StringBuilder($"{KeyPrefix}/");
            GrainStateKey.Escape(prefix, Encoding.UTF8.GetBytes(Service));
            return $"{prefix}/";
        }
    }

    /// <summary>While this register exists, nothing of the grain is copied from the source (rule 52).</summary>
    public GrainStateKey ForgottenKeyOf(GrainId grain) => GrainStateKey.Of(KeyPrefix!, Service, grain, ForgottenState);

    public override string ToString() => Storage is null ? "the reminders" : $"grain storage '{Storage}'";

    private static string Part(string text) => Uri.EscapeDataString(text) is { Length: <= PartMax } escaped
        ? escaped
        : $"#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))}";
}

/// <summary>The counts of one run that copies what no grain has used.</summary>
/// <param name="Copied">Copied by this run.</param>
/// <param name="Present">Already in the registers.</param>
/// <param name="Absent">Not in the source.</param>
/// <param name="Failed">Not copied.</param>
/// <param name="Finished">True if the run has seen the end of its input.</param>
/// <param name="At">The time of the counts.</param>
internal sealed record CopyCounts(long Copied, long Present, long Absent, long Failed, bool Finished, DateTimeOffset At)
{
    [JsonIgnore]
    public bool IsComplete => Finished && Failed == 0;
}

/// <summary>The state of a move, as JSON in a register beside the data. So a backup contains it.</summary>
/// <param name="Format">The version of the encoding; <see cref="FormatNow"/>.</param>
/// <param name="Subject">What moves.</param>
/// <param name="Stage">How far it has come.</param>
/// <param name="Since">When the stage began.</param>
/// <param name="Silos">The phases of the silos that take part, by address.</param>
/// <param name="Strangers">Members of the Orleans cluster that do not take part.</param>
/// <param name="Copies">The latest run of each copy job, by name.</param>
internal sealed record MoveRecord(
    int Format,
    MoveSubject Subject,
    MoveStage Stage,
    DateTimeOffset Since,
    ImmutableSortedDictionary<string, MovePhase> Silos,
    ImmutableSortedSet<string> Strangers,
    ImmutableSortedDictionary<string, CopyCounts> Copies)
{
    /// <summary>The encoding that this code writes, and the only one that it reads.</summary>
    public const int FormatNow = 1;

    private static readonly JsonSerializerOptions Json = new(JsonSerializerOptions.Web)
    {
        Converters = { new JsonStringEnumConverter(allowIntegerValues: false) },
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        TypeInfoResolver = FormattedJson.Resolver,
    };

    /// <summary>
    /// True if the source has another kind of serializer, so that its payloads cannot be copied as they are. A record
    /// that release 0.3 has stored lacks this note, so the silos add it.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Converts { get; init; }

    /// <summary>True if a job has run, and the latest run of every job has copied all of its input.</summary>
    [JsonIgnore]
    public bool IsCopied => !Copies.IsEmpty && Copies.Values.All(static copy => copy.IsComplete);

    public static MoveRecord Begin(MoveSubject subject, DateTimeOffset now) => new(
        FormatNow,
        subject,
        MoveStage.Prepared,
        now,
        ImmutableSortedDictionary<string, MovePhase>.Empty,
        [],
        ImmutableSortedDictionary<string, CopyCounts>.Empty);

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, Json);

    /// <exception cref="InvalidDataException">The value is no such record, or has an unknown format.</exception>
    public static MoveRecord Decode(RegisterKey key, ReadOnlyMemory<byte> value) =>
        FormattedJson.Decode<MoveRecord>(key, "record of a move", FormatNow, Json, () => value);

    /// <summary>Reads the records of all moves of a service; of all services for null.</summary>
    public static async Task<List<(ListedRegister Register, MoveRecord Record)>> ListAsync(
        IRegisterClient registers, string? serviceId, CancellationToken cancellationToken) =>
        await registers.ListAllAsync(new ListQuery(MoveSubject.Prefix) { WithValues = true }, cancellationToken)
            .Where(static one => one.Key.Text.Count('/') == MoveSubject.Prefix.Count('/') + 1)
            .Select(static one => (Register: one, Record: Decode(one.Key, one.Value)))
            .Where(one => serviceId is null || one.Record.Subject.Service == serviceId)
            .ToListAsync(cancellationToken);

    /// <summary>Returns a change for <see cref="UpdateAsync"/> that records the counts of copy jobs.</summary>
    public static Func<MoveRecord?, MoveRecord?> Report(params IEnumerable<KeyValuePair<string, CopyCounts>> jobs) =>
        record => record is null ? null : record with { Copies = record.Copies.SetItems(jobs) };

    /// <summary>Reads a record from a quorum, and changes it by compare-and-swap.</summary>
    /// <param name="registers">The registers.</param>
    /// <param name="key">The register of the record.</param>
    /// <param name="change">Returns the new record. Nothing is written if it is equal or null. May run again.</param>
    /// <param name="timeout">The longest time of each operation.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The record afterwards; null if there is none.</returns>
    public static async Task<MoveRecord?> UpdateAsync(
        IRegisterClient registers,
        RegisterKey key,
        Func<MoveRecord?, MoveRecord?> change,
        TimeLimit timeout,
        CancellationToken cancellationToken)
    {
        var seen = await registers.ReadAsync(key, timeout, cancellationToken);
        while (true)
        {
            var before = seen.Exists ? Decode(key, seen.Payload) : null;
            var after = change(before);
            if (after is null || ReferenceEquals(after, before) || seen.Payload.Span.SequenceEqual(after.Encode()))
            {
                return before;
            }

            var swap = new Change.CompareAndSwap(seen.ETag, after.Encode());
            if (await registers.DecideAsync(key, swap, timeout, cancellationToken) is not Outcome.Refused refused)
            {
                return after;
            }

            seen = refused.Current;
        }
    }
}
