using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Admin;

/// <summary>A register that may hold a grain's state, in a file or in the cluster.</summary>
/// <param name="Line">The register, without its parts.</param>
/// <param name="Name">The name of the state; without a record, it is empty.</param>
/// <param name="Record">Null if the value is no state, or cannot be read.</param>
internal sealed record FoundState(ExportLine Line, GrainStateName Name, GrainStateRecord? Record)
{
    public string Key => Line.Key!;

    public string Party => TransactionOutline.PartyOf(Name.Grain, Name.State);

    /// <summary>True if it was read from the cluster.</summary>
    public bool IsPresent { get; init; }

    /// <summary>Each storage chooses its prefix, so only the form of a key tells.</summary>
    public static bool MayBeAt(string key) => StoredKinds.States.Has(key) && !StoredKinds.Logs.Has(key);

    public static FoundState Of(ExportLine line, ReadOnlyMemory<byte> whole)
    {
        try
        {
            return GrainStateRecord.HasKnownHead(whole.Span)
                && GrainStateRecord.Parse(new RegisterKey(line.Key!), whole) is var record
                && GrainStateKey.TryParse(record.FullName ?? line.Key!, out var name)
                ? new(line, name, record)
                : new(line, default, Record: null);
        }
        catch (InvalidDataException)
        {
            return new(line, default, Record: null);
        }
    }

    /// <summary>Completes what a read or a listing of the cluster has returned.</summary>
    public static async Task<FoundState> ReadAsync(
        IRegisterClient registers, RegisterKey key, Snapshot stored, CancellationToken stop) =>
        Of(ExportLine.Of(key, stored.ETag, stored.Payload),
            await StoredGrains.ReadWholeAsync(registers, key, stored, stop)) with { IsPresent = true };

    /// <summary>Returns the states among the lines of a file. Large ones come last, when all parts are known.</summary>
    public static async IAsyncEnumerable<FoundState> ReadAllAsync(
        IEnumerable<ExportLine> lines, [EnumeratorCancellation] CancellationToken stop)
    {
        using var spool = new PartSpool(buckets: 64 * 1024);
        var roots = new List<ExportLine>();
        foreach (var line in lines.Where(static line => MayBeAt(line.Owner.Text)))
        {
            stop.ThrowIfCancellationRequested();
            if (line.Part is { } part)
            {
                spool.Add(new RegisterKey(line.Key!), part);
            }
            else if (line.Value is { } root && RootImport.ManifestOf(root) is not null)
            {
                roots.Add(line);
            }
            else if (!line.IsOfPart && (line.Unreadable is not null || RootImport.ContentOf(line.Value) is not null))
            {
                yield return Of(line, line.Value ?? default);
            }
        }

        foreach (var line in roots)
        {
            yield return Of(line, await JoinAsync(line, spool, stop));
        }
    }

    /// <summary>Returns the lines of this register with another record. A large state stays in parts.</summary>
    public List<ExportLine> ToLines(GrainStateRecord record)
    {
        var (key, stored) = (new RegisterKey(Key), LargeValue.Open(new Snapshot(ETag.Absent, Line.Value!.Value)));
        if (stored.Manifest is null)
        {
            var wasPacked = PackedState.TryUnpack(Key, stored.Inline.Span, LargeValue.BytesMax) is not null;
            return [Line with { Value = stored.Mark.Attach(record.Encode(wasPacked)) }];
        }

        // A repeated import must find the same root. Only a value that was smaller than its record was compressed.
        var value = record.Encode(packs: stored.Length < Record!.Value.Length);
        byte[] hash = SHA256.HashData([.. stored.Manifest.Value.Id.ToByteArray(), .. SHA256.HashData(value)]);
        var manifest = Manifest.Of(new Guid(hash.AsSpan(..16)), first: 0, value);
        var parts = Enumerable.Range(0, manifest.Count).Select(manifest.Chunk).Select(chunk => new ExportLine
        {
            Key = PartKeys.Of(key, chunk.Part).Text,
            Part = PartKeys.Wrap(key, value.AsMemory(chunk.Offset, chunk.Length)),
        });
        return [.. parts, Line with { Value = LargeValue.Encode(manifest, shown: null, stored.Mark) }];
    }

    private static async Task<ReadOnlyMemory<byte>> JoinAsync(ExportLine root, PartSpool spool, CancellationToken stop)
    {
        try
        {
            var copy = new RegisterCopy(new RegisterKey(root.Key!), root.Value!.Value, spool);
            return (await copy.ReadWholeAsync(stop)).Payload;
        }
        catch (InvalidDataException)
        {
            return default;
        }
    }
}
