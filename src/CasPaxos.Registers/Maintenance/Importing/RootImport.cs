using CasPaxos.Changes;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Brings the parts of a file into a cluster, under their own ids and before their roots (rule 36). The collector rests
/// meanwhile, also if the import is killed.
/// </summary>
/// <param name="registers">The cluster.</param>
/// <param name="reason">Names the import. A repetition has the same name, and so ends the rest.</param>
internal sealed class RootImport(IRegisterClient registers, string reason)
{
    private readonly PartStore _parts = PartStore.Of(registers);

    /// <summary>
    /// Returns what a register holds for its readers; null if that is no value. The root of a large value may show an
    /// earlier ETag than its own, which must not return with an import. Nor must the stamp of a state (rule E6).
    /// </summary>
    public static ReadOnlyMemory<byte>? ContentOf(ReadOnlyMemory<byte>? stored) =>
        stored is not { } value || OpenValue(new(ETag.Absent, value)) is not { } held ? stored
        : held is { Inline.IsEmpty: true, Manifest: null } ? default(ReadOnlyMemory<byte>?)
        : held.Mark.Unstamped.Attach(held, shown: null);

    public static bool IsMarked(ReadOnlyMemory<byte> stored) => OpenValue(new(ETag.Absent, stored))?.Mark.IsSet == true;

    /// <summary>Returns a value without its mark of expiry, which reads and sweeps change.</summary>
    public static ReadOnlyMemory<byte> Unmarked(ReadOnlyMemory<byte> stored) =>
        OpenValue(new(ETag.Absent, stored)) is { Mark.IsSet: true } held
            ? default(ExpiryMark).Attach(held, shown: null)
            : stored;

    /// <summary>
    /// Returns a change that only begins the age of a state again; null if it has no mark. A mark without a stamp needs
    /// it too, because the stamp of an earlier sweep may be on its way.
    /// </summary>
    public static Change? FindRestart(Snapshot register) => OpenValue(register) is { Mark.IsSet: true } held
        ? new Change.CompareAndSwap(register.ETag, held.Mark.Unstamped.Attach(held, shown: held.ETag))
        : null;

    /// <summary>Returns the parts of a large value; null for any other value.</summary>
    public static Manifest? ManifestOf(ReadOnlyMemory<byte> stored) => Open(stored)?.Manifest;

    /// <summary>True for the root of a log, which an import must give a new id (rule 41).</summary>
    public static bool IsLog(ReadOnlyMemory<byte> stored) => Open(stored) is { Inline.IsEmpty: false };

    public ValueTask<string?> FindRefusalAsync(CancellationToken stop) => _parts.FindRefusalAsync(stop);

    /// <param name="isSalvage">True if roots may be older than their parts, or lost.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task BeginAsync(bool isSalvage, CancellationToken cancellationToken)
    {
        await _parts.RestAsync(reason, cancellationToken);
        await (isSalvage ? _parts.RestAsync(PartStore.Loss, cancellationToken) : Task.CompletedTask);
    }

    /// <summary>
    /// Writes a part even if it exists. A collector that has condemned it deletes it only if its ETag is unchanged.
    /// </summary>
    public async Task WriteAsync(ExportLine line, CancellationToken cancellationToken)
    {
        var outcome = await _parts.Registers.ExecuteAsync(
            new RegisterKey(line.Key!),
            RegisterClient.NewOperation(new Change.Put(line.Part!.Value)),
            timeout: null,
            cancellationToken);
        if (outcome is not Outcome.Applied)
        {
            throw registers.ToException(line.Owner, outcome);
        }
    }

    public Task EndAsync(CancellationToken cancellationToken) => _parts.ResumeAsync(reason, cancellationToken);

    /// <returns>Null unless the register holds the root of a large value, or a value with a mark.</returns>
    private static StoredValue? OpenValue(Snapshot register) => ExpiryMark.HeadLength(register.Payload.Span) > 0
        ? ExpiryMark.Open(register)
        : Open(register) is { Inline.IsEmpty: true } large ? large : null;

    private static StoredValue? Open(ReadOnlyMemory<byte> stored) => Open(new Snapshot(ETag.Absent, stored));

    /// <returns>Null unless the value is a root. A root of another kind stands for itself.</returns>
    private static StoredValue? Open(Snapshot register)
    {
        try
        {
            return Root.IsRoot(register.Payload.Span) ? LargeValue.Open(register) : null;
        }
        catch (FormatException)
        {
            return null; // An application's own bytes may begin like a root.
        }
    }
}
