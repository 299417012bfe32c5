using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Client;

/// <summary>
/// Fills the tables from the lines of a backup. The parts of large values come before their roots, and wait in a
/// temporary file, so that memory does not grow with the data.
/// </summary>
internal sealed class SqlLoad(Connection connection, SqlTables tables, string prefix, Action<string> note)
{
    private const int ProgressLines = 1000;
    private const int NamedMax = 20;

    public long Unreadable { get; private set; }

    public async Task RunAsync(IEnumerable<ExportLine> lines, Pace pace, CancellationToken stop)
    {
        using var spool = new PartSpool();
        connection.Execute("BEGIN");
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
                spool.Add(new RegisterKey(line.Key!), part);
            }
            else if (!line.IsOfPart && (line.Unreadable ?? await TryAddAsync(line, spool, stop)) is { } problem
                && Unreadable++ < NamedMax)
            {
                note($"Unreadable: {ShellText.Escape(line.Key!)}: {ShellText.Escape(problem)}");
            }
        }

        connection.Execute("COMMIT");
    }

    private static async Task<byte[]> DownloadAsync(
        RegisterKey key, Manifest manifest, PartSpool spool, CancellationToken stop)
    {
        byte[]? value;
        try
        {
            value = await new RegisterCopy(key, value: default, spool).Parts.DownloadAsync(key, manifest, stop);
        }
        catch (InvalidDataException damage)
        {
            // Its own message advises a restore, which does not fit a query.
            throw new InvalidDataException("Its parts do not match their checksum.", damage);
        }

        return value ?? throw new InvalidDataException("The backup lacks some of its parts.");
    }

    /// <returns>Why the register cannot be read; null if it can.</returns>
    private async ValueTask<string?> TryAddAsync(ExportLine line, PartSpool spool, CancellationToken stop)
    {
        try
        {
            if (RootImport.ContentOf(line.Value) is { } stored)
            {
                var key = new RegisterKey(line.Key!);
                var value = RootImport.ManifestOf(stored) is { } manifest
                    ? await DownloadAsync(key, manifest, spool, stop)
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
