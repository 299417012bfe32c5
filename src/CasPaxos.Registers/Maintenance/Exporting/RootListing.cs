using System.Runtime.CompilerServices;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Reads one root with its parts while the cluster goes on, so that a listing never tears a large value or a log. A
/// part is deleted only after its root has dropped it (rule 36). So a listing of parts is complete if the root still
/// names them afterwards.
/// </summary>
internal sealed class RootListing(IRegisterClient registers, Pace pace, RegisterKey key)
{
    private const int AttemptsMax = 20;

    private readonly IRegisterClient _parts = PartStore.Of(registers).Registers;
    private readonly HashSet<PartId> _written = [];

    /// <summary>Returns the header of a root that names parts; null for any other value.</summary>
    public static Root? RootOf(ExportLine line)
    {
        try
        {
            return line.Value is { } value && Root.IsRoot(value.Span) && Root.Decode(value) is { Named: [_, ..] } root
                ? root
                : null;
        }
        catch (FormatException)
        {
            return null; // An application's own bytes may begin like a root.
        }
    }

    /// <summary>Returns pages of parts, and then the root's own line, unless the root is deleted meanwhile.</summary>
    public async IAsyncEnumerable<IReadOnlyList<ExportLine>> ReadAsync(
        ExportLine listed, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var line = listed;
        for (var attempt = 1; RootOf(line) is { } root; attempt++)
        {
            // A value is read without pauses, before it is overwritten. A log may be too large for the memory.
            var chunks = new List<ExportLine>();
            await foreach (var page in ListAsync(root, cancellationToken))
            {
                if (root.Kind == RootKind.Value)
                {
                    chunks.AddRange(page);
                }
                else
                {
                    yield return page;
                }
            }

            var hasAll = root is { Kind: RootKind.Value, Named: [var all] } && chunks.Count > all.Last - all.First;
            var again = hasAll ? line : await ReadRootAsync(cancellationToken);
            if (root.Named.All(range => RootOf(again)?.Named.Any(later => Covers(later, range)) == true))
            {
                yield return root.Kind != RootKind.Value || hasAll ? [.. chunks, line] : [Lost("It lacks parts.")];
                yield break;
            }

            line = attempt < AttemptsMax ? again : Lost(
                "It changed faster than its parts were read. A consistent snapshot has no such limit.");
        }

        yield return line is { Value: null, Fence: null, Unreadable: null } ? [] : [line];

        static bool Covers(PartRange later, PartRange range) =>
            later.Id == range.Id && later.First <= range.First && later.Last >= range.Last;
    }

    private ExportLine Lost(string why) => new() { Key = key.Text, Unreadable = why };

    /// <summary>Lists the named parts that the file lacks. A repetition reads only the values of new ones.</summary>
    private async IAsyncEnumerable<IReadOnlyList<ExportLine>> ListAsync(
        Root root, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var query = new ListQuery(PartKeys.StemOf(key)) { Limit = pace.PageSize, WithValues = _written.Count == 0 };
        query = root.Kind == RootKind.Value
            ? new ListQuery($"{query.Prefix}{root.Named[0].Id:N}/") { WithValues = true }
            : query;
        do
        {
            var page = await pace.RetryAsync(() => _parts.ListAsync(query, cancellationToken), cancellationToken);
            var lines = page.Unreadable.Where(one => IsNew(one.Key))
                .Select(static one => new ExportLine { Key = one.Key.Text, Unreadable = one.Problem }).ToList();
            foreach (var part in page.Registers.Where(one => IsNew(one.Key)))
            {
                var read = query.WithValues ? null : await ReadAsync(_parts, part.Key, cancellationToken);
                if (read?.Current.Exists != false)
                {
                    lines.Add(ExportLine.Of(part.Key, part.ETag, read?.Current.Payload ?? part.Value));
                }
            }

            yield return lines;
            query = query with { After = page.Next };
        }
        while (query.After is not null);

        // The chunks of a value are written only with their root, and so are read anew each time.
        bool IsNew(RegisterKey listed) => PartKeys.TryParse(listed, out var part, out _)
            && root.Named.Any(range => range.Covers(part)) && (root.Kind == RootKind.Value || _written.Add(part));
    }

    private async Task<ExportLine> ReadRootAsync(CancellationToken cancellationToken)
    {
        var read = await ReadAsync(registers, key, cancellationToken);
        return ExportLine.Of(key, read.Current.ETag, read.Current.Payload, read.Fence)
            with { Lifetime = read.Lifetime };
    }

    private Task<Outcome.Applied> ReadAsync(IRegisterClient from, RegisterKey register, CancellationToken stop) =>
        pace.RetryAsync(
            async () => await from.GetAsync(register, stop) is var outcome && outcome is Outcome.Applied read
                ? read
                : throw registers.ToException(key, outcome),
            stop);
}
