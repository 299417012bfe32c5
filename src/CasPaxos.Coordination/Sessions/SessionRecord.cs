using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Coordination.Sessions;

/// <summary>
/// The value of a session's register. Each write but the note of an observer is a heartbeat. A session ends when its
/// register is deleted, and no id is used again (rule 27).
/// </summary>
/// <param name="Format">The version of the format.</param>
/// <param name="Owner">The name of the process, for people.</param>
/// <param name="Duration">See <see cref="CoordinationOptions.SessionDuration"/>.</param>
/// <param name="Withdrawn">
/// Entries of locks that no longer count, although they may be in a queue or may still arrive there.
/// </param>
/// <param name="Lock">The only lock of a session that its owner renews by explicit calls; otherwise null.</param>
internal sealed record SessionRecord(int Format, string Owner, TimeSpan Duration, Guid[] Withdrawn, string? Lock = null)
{
    private const int FormatNow = 1;

    /// <summary>The latest note of an observer; null for none. Earlier releases ignore and drop it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Silence? Note { get; init; }

    public static SessionRecord Of(string owner, TimeSpan duration) => new(FormatNow, owner, duration, []);

    public static RegisterKey KeyOf(string id) => CoordinationKeys.Of(CoordinationKeys.Sessions, id);

    /// <summary>Returns null if the session has ended, or if this version does not understand the value.</summary>
    public static SessionRecord? TryRead(Snapshot state)
    {
        try
        {
            return state.Exists && Documents.Read<SessionRecord>(state.Payload.Span) is { Format: FormatNow } record
                && record.Owner.Length <= RegisterKey.BytesMax
                && record.Duration > TimeSpan.Zero && record.Duration <= CoordinationOptions.DurationMax
                    ? record
                    : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>
    /// The owner subtracts this from the duration, and others add it. It allows for clocks that drift.
    /// </summary>
    internal TimeSpan Margin => Duration / 10;

    public byte[] Encode() => Documents.Write(this);

    /// <summary>Returns the silence that this record proves at a version of its register.</summary>
    public Silence SilenceAt(long version) => Note?.Version == version ? Note : new(version, version, TimeSpan.Zero);
}

/// <summary>For how long an observer has seen one heartbeat. Other observers go on counting from there.</summary>
/// <param name="Heartbeat">The version that the heartbeat wrote.</param>
/// <param name="Version">The version that the note wrote. At any other version, the note is void.</param>
/// <param name="Length">The time that had passed when the note was sent.</param>
internal sealed record Silence(long Heartbeat, long Version, TimeSpan Length);
