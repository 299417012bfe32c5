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
    /// earlier ETag than its own, which must not return with an import.
    /// </summary>
    public static ReadOnlyMemory<byte>? ContentOf(ReadOnlyMemory<byte>? stored) =>
        stored is not { } value || Open(value) is not { Inline.IsEmpty: true } large ? stored
        : large.Manifest is { } manifest ? LargeValue.Encode(manifest)
        : default(ReadOnlyMemory<byte>?);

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

    /// <returns>Null unless the value is a root. A root of another kind stands for itself.</returns>
    private static StoredValue? Open(ReadOnlyMemory<byte> stored)
    {
        try
        {
            return Root.IsRoot(stored.Span) ? LargeValue.Open(new Snapshot(ETag.Absent, stored)) : null;
        }
        catch (FormatException)
        {
            return null; // An application's own bytes may begin like a root.
        }
    }
}
