using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Client;

/// <summary>
/// Fills the tables from the lines of a backup. The parts of large values come before their roots, and wait in a
/// temporary table, so that memory does not grow with the data.
/// </summary>
internal sealed class SqlLoad(Connection connection, SqlTables tables, string prefix, Action<string> note)
{
    private const int ProgressLines = 1000;
    private const int NamedMax = 20;

    public long Unreadable { get; private set; }

    public async Task RunAsync(IEnumerable<ExportLine> lines, Pace pace, CancellationToken stop)
    {
        connection.Execute("CREATE TEMP TABLE parts (key BLOB PRIMARY KEY, value BLOB); BEGIN");
        var addPart = connection.Prepare("INSERT OR REPLACE INTO parts VALUES (?, ?)");
        var findPart = connection.Prepare("SELECT value FROM parts WHERE key = ?");
        foreach (var (index, line) in lines.Index())
        {
            stop.ThrowIfCancellationRequested();
            if ((index + 1) % ProgressLines == 0)
            {
                await pace.AddAsync(ProgressLines, bytes: 0, stop);
            }

            if (!line.Owner.Text.StartsWith(prefix, StringComparison.Ordinal))
            {
                continue;
            }

            if (line.Part is { } part)
            {
                addPart.Bind(1, new RegisterKey(line.Key!).ToUtf8()).Bind(2, part.Span).Run();
            }
            else if (!line.IsOfPart && (line.Unreadable ?? TryAdd(line, findPart)) is { } problem
                && Unreadable++ < NamedMax)
            {
                note($"Unreadable: {ShellText.Escape(line.Key!)}: {ShellText.Escape(problem)}");
            }
        }

        connection.Execute("COMMIT");
    }

    private static byte[] Assemble(RegisterKey root, Manifest manifest, Statement findPart)
    {
        var value = new byte[manifest.Length];
        foreach (var (id, offset, length) in Enumerable.Range(0, manifest.Count).Select(manifest.Chunk))
        {
            var part = findPart.Bind(1, PartKeys.Of(root, id).ToUtf8()).Step() ? findPart.Bytes(0).ToArray() : null;
            findPart.Reset();
            if (part is null || !PartKeys.Unwrap(root, part).TryCopyTo(value.AsMemory(offset, length)))
            {
                throw new InvalidDataException("The backup lacks some of its parts.");
            }
        }

        return Manifest.Of(manifest.Id, manifest.First, value) == manifest
            ? value
            : throw new InvalidDataException("Its parts do not match their checksum.");
    }

    /// <returns>Why the register cannot be read; null if it can.</returns>
    private string? TryAdd(ExportLine line, Statement findPart)
    {
        try
        {
            if (RootImport.ContentOf(line.Value) is { } stored)
            {
                var key = new RegisterKey(line.Key!);
                var value = RootImport.ManifestOf(stored) is { } manifest
                    ? Assemble(key, manifest, findPart)
                    : ExpiryMark.SkipHead(stored);
                tables.Add(key, line.Version!.Value, value);
            }

            return null;
        }
        catch (Exception damage) when (damage is InvalidDataException or FormatException)
        {
            return damage.Message;
        }
    }
}
