using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Changes;

namespace CasPaxos.Locks;

/// <summary>
/// The value of a lock's register: its holders and then its waiters, in the order of their arrival (rule 28). Every
/// <see cref="ChangeCatalog"/> has these changes. So joining and leaving cost one write each, however many compete.
/// </summary>
internal static class LockQueue
{
    /// <summary>The most holders and waiters of one lock.</summary>
    public const int EntriesMax = 1024;

    /// <summary>The key of a lock's register is this text and the name of the lock.</summary>
    public const string KeyPrefix = "coordination/locks/";

    private const int Format = 1;
    private const string JoinName = "caspaxos.lock.join";
    private const string TryName = "caspaxos.lock.try";
    private const string LeaveName = "caspaxos.lock.leave";
    private const string ForceName = "caspaxos.lock.force";

    /// <summary>Stands for the version of the record itself, which a change that creates it cannot know.</summary>
    private const long ThisVersion = 0;

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        TypeInfoResolver = GeneratedJson.Default,
    };

    /// <summary>Adds an entry. Refused with <see cref="RefusalReason.TooLarge"/> if the queue is full.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="waits">False to refuse an entry that would have to wait.</param>
    public static Change Join(LockEntry entry, bool waits) =>
        new Change.Custom(waits ? JoinName : TryName, JsonSerializer.SerializeToUtf8Bytes(entry, Json));

    /// <summary>Removes entries. Refused if the queue has none of them.</summary>
    /// <param name="ids">The entries.</param>
    /// <param name="isForced">True if an operator removes them. Only the name in the audit log differs.</param>
    public static Change Leave(IEnumerable<Guid> ids, bool isForced = false) =>
        new Change.Custom(isForced ? ForceName : LeaveName, JsonSerializer.SerializeToUtf8Bytes(ids.ToArray(), Json));

    /// <summary>
    /// Removes one entry and adds another at the end, in one write. Refused if the lock has changed meanwhile. It is a
    /// compare-and-swap, so proposers of every release can apply it.
    /// </summary>
    /// <param name="state">The lock, as the caller has last seen it.</param>
    /// <param name="id">The entry to remove.</param>
    /// <param name="entry">The entry to add.</param>
    /// <returns>Null if the queue lacks the entry to remove.</returns>
    /// <inheritdoc cref="Read" path="/exception"/>
    public static Change? Replace(Snapshot state, Guid id, LockEntry entry)
    {
        var entries = Read(state).ToList();
        return entries.RemoveAll(one => one.Id == id) == 0
            ? null
            : new Change.CompareAndSwap(state.ETag, Write(Append(entries, entry)).Payload);
    }

    /// <summary>Returns the entries of a lock; none if its register does not exist.</summary>
    /// <exception cref="FormatException">The register holds something else, or a newer format.</exception>
    public static IReadOnlyList<LockEntry> Read(Snapshot state) => TryRead(state)
        ?? throw new FormatException($"The register of the lock does not hold a queue of format {Format}.");

    /// <summary>Does the same as <see cref="Read"/>, but returns null for a value that is not a queue.</summary>
    public static IReadOnlyList<LockEntry>? TryRead(Snapshot state)
    {
        try
        {
            var stored = state.Exists ? JsonSerializer.Deserialize<Stored>(state.Payload.Span, Json) : new(Format, []);
            return stored?.Format != Format || !stored.Entries.TrueForAll(IsValid) ? null : stored.Entries.ConvertAll(
                entry => entry.GrantedAt == ThisVersion ? entry with { GrantedAt = state.ETag.Version } : entry);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns the same queue for a record with another version. Its holders keep their tokens.</summary>
    internal static ReadOnlyMemory<byte> WithTokens(Snapshot state) =>
        TryRead(state) is [_, ..] entries ? Write([.. entries]).Payload : state.Payload;

    internal static ChangeFunction? FindChange(string name) => name switch
    {
        JoinName => static (current, entry) => Add(current, entry, waits: true),
        TryName => static (current, entry) => Add(current, entry, waits: false),
        LeaveName or ForceName => Remove,
        _ => null,
    };

    private static ChangeResult Add(Snapshot current, ReadOnlyMemory<byte> arguments, bool waits)
    {
        var entries = Append(Read(current), JsonSerializer.Deserialize<LockEntry>(arguments.Span, Json));
        return !waits && entries[^1].GrantedAt is null ? new ChangeResult.Refuse(RefusalReason.Custom)
            : entries.Count > EntriesMax ? new ChangeResult.Refuse(RefusalReason.TooLarge)
            : Write(entries);
    }

    private static ChangeResult Remove(Snapshot current, ReadOnlyMemory<byte> arguments)
    {
        var ids = JsonSerializer.Deserialize<HashSet<Guid>>(arguments.Span, Json) ?? [];
        var entries = Read(current).ToList();
        return entries.RemoveAll(entry => ids.Contains(entry.Id)) == 0 ? new ChangeResult.Refuse(RefusalReason.Absent)
            : entries.Count == 0 ? new ChangeResult.Delete()
            : Write(Grant(entries));
    }

    private static List<LockEntry> Append(IReadOnlyList<LockEntry> entries, LockEntry? entry) => IsValid(entry)
        ? Grant([.. entries, entry! with { GrantedAt = null }])
        : throw new FormatException("The entry of the lock is not valid.");

    /// <summary>Makes the first entries holders, as far as they tolerate each other. Nobody passes a waiter.</summary>
    private static List<LockEntry> Grant(List<LockEntry> entries)
    {
        var most = int.MaxValue;
        for (var i = 0; i < entries.Count && i < (most = Math.Min(most, entries[i].HoldersMax)); i++)
        {
            entries[i] = entries[i] with { GrantedAt = entries[i].GrantedAt ?? ThisVersion };
        }

        return entries;
    }

    private static bool IsValid(LockEntry? entry) => entry is { HoldersMax: > 0, Session.Length: > 0 and <= 128 };

    private static ChangeResult.Write Write(List<LockEntry> entries) =>
        new(JsonSerializer.SerializeToUtf8Bytes(new Stored(Format, entries), Json));

    internal sealed record Stored(int Format, List<LockEntry> Entries);
}
