using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>What happens to one register when a grain is forgotten.</summary>
internal enum ForgetAction
{
    Delete,

    /// <summary>A marker without data replaces the value, so that nothing returns from another storage.</summary>
    Mark,

    /// <summary>It may be the grain's, but cannot be read.</summary>
    Keep,

    /// <summary>It has that marker already.</summary>
    None,
}

/// <summary>A register of a grain, and what happens to it.</summary>
/// <param name="Action">What happens.</param>
/// <param name="Key">The register.</param>
/// <param name="What">Names it for people, such as "state basket".</param>
/// <param name="Marker">The new value, for <see cref="ForgetAction.Mark"/>.</param>
internal sealed record ForgetChange(ForgetAction Action, RegisterKey Key, string What, byte[]? Marker = null)
{
    /// <summary>The value without its parts, for a preview; null if there is none.</summary>
    public ReadOnlyMemory<byte>? Stored { get; init; }

    /// <summary>True if a participant that asks for the outcome of a transaction would abort without it.</summary>
    public bool HasCommitRecords { get; init; }

    public bool IsDue => Action is ForgetAction.Delete or ForgetAction.Mark;
}

/// <summary>Decides which registers belong to a grain, and how each is forgotten (rule 52). Pure.</summary>
/// <param name="keys">The grain.</param>
/// <param name="moves">The moves of its service.</param>
/// <param name="id">Random, for a <see cref="ClearedLog"/>.</param>
/// <param name="now">The time of day, for the same.</param>
internal sealed class ForgetRule(GrainKeys keys, IReadOnlyList<MoveRecord> moves, Guid id, DateTimeOffset now)
{
    private const string GrainMarker = "marker for the source of a move";

    /// <summary>A silo may read the source until the move has ended, because it can go back from Done.</summary>
    public IEnumerable<MoveRecord> Moving => moves.Where(static move => move.Stage != MoveStage.Ended);

    /// <summary>Says why the grain cannot be forgotten now; null if it can.</summary>
    public string? FindRefusal() =>
        Moving.FirstOrDefault(static move => move.Stage == MoveStage.Prepared) is { } early
            ? $"Silos still keep {early.Subject} in the source of a move. Delete the data there, or roll out phase " +
                "Move first."
        : Moving.Any(static move => move is { Subject.Storage: null, IsCopied: false })
            ? "Some reminders are still only in the source of a move. The silos copy them by themselves. Try again " +
                "when 'caspaxos move-in status' shows that they have finished."
        : null;

    /// <summary>
    /// Returns the markers of the whole grain. The source may have states without a register, and nobody knows their
    /// names.
    /// </summary>
    public IEnumerable<ForgetChange> ListGrainMarkers() => Moving
        .Where(static move => move.Subject.KeyPrefix is not null)
        .Select(move => move.Subject.ForgottenKeyOf(keys.Grain)).Distinct()
        .Select(static key => new ForgetChange(
            ForgetAction.Mark, key.Register, GrainMarker, GrainStateRecord.EncodeCleared(key.FullName)));

    /// <param name="key">Any register that exists.</param>
    /// <param name="value">Its value. For a large state the whole of it, or its root if the parts are damaged.</param>
    /// <returns>Null if the register is not the grain's.</returns>
    public ForgetChange? Decide(RegisterKey key, ReadOnlyMemory<byte> value) => keys.KindOf(key.Text) switch
    {
        null => null,
        EventLogKind when ClearedLog.Is(value) => new(ForgetAction.None, key, "events"),
        EventLogKind => new(ForgetAction.Mark, key, "events", ClearedLog.Encode(keys.EventsName, id, now)),
        JournalKind => new(ForgetAction.Delete, key, GrainOwner.Of(key.Text, default)?.What ?? "journal"),
        ReminderKind => Remove(key, NameReminder(key.Text), storage: null, value.IsEmpty, marker: []),
        GrainStateKind => DecideState(key, value, GrainStateKey.IsHashed(key.Text)),
        var other => new(ForgetAction.Keep, key, other.Title), // Without a rule, it is kept and reported.
    };

    private string NameReminder(string key) =>
        ReminderKeys.TryParse(key, keys.Grain.ToString, out var parsed) ? $"reminder {parsed.Name}" : "reminder";

    private static GrainStateRecord? TryParse(RegisterKey key, ReadOnlyMemory<byte> value)
    {
        try
        {
            return GrainStateRecord.Parse(key, value, withContent: false);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>
    /// A storage may have any prefix, so only the value tells a state from an application's own register. Below a
    /// prefix that is known to be a storage's, the key is enough.
    /// </summary>
    private ForgetChange? DecideState(RegisterKey key, ReadOnlyMemory<byte> value, bool isHashed)
    {
        var (storage, record) = (GrainKeys.StorageOf(key.Text)!, TryParse(key, value));
        var isStorage = $"{storage}/" == ReservedKeys.Grains || moves.Any(move => move.Subject.KeyPrefix == storage);
        if (record is null && (isHashed || !isStorage))
        {
            return Root.IsRoot(value.Span) || ExpiryMark.HasHead(value.Span) || (isStorage && !value.IsEmpty)
                ? new(ForgetAction.Keep, key, "unreadable register")
                : null;
        }

        var fullName = isHashed ? record?.FullName ?? "" : null;
        var name = GrainStateKey.TryParse(fullName ?? key.Text, out var parsed) ? parsed.State : key.Text;
        var what = name == MoveSubject.ForgottenState ? GrainMarker : $"state {name}";
        return fullName is null || keys.IsStateName(storage, fullName)
            ? Remove(key, what, storage, record is { Cleared: true }, GrainStateRecord.EncodeCleared(fullName))
            : null;
    }

    private ForgetChange Remove(RegisterKey key, string what, string? storage, bool isMarker, byte[] marker) =>
        !Moving.Any(move => move.Subject.KeyPrefix == storage) ? new(ForgetAction.Delete, key, what)
        : isMarker ? new(ForgetAction.None, key, what)
        : new(ForgetAction.Mark, key, what, marker);
}
