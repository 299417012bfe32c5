using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Reads a backup file, or one moment of a continuous backup, for a rehearsal.</summary>
internal sealed class BackupScan(
    RehearsalOptions options, string? siloKeyFile, Func<RehearsedSource, RegisterCheck> checkOf, Action<string> warn)
{
    /// <returns>What it has read, for people.</returns>
    public async Task<string> RunAsync(CancellationToken stop)
    {
        // A rehearsal may run where the silo's key file is missing. For a file, it is read only if that needs it.
        var source = new BackupSource(options.Backup!)
        {
            At = options.At,
            KeyFile = options.BackupKeyFile ?? (BackupInput.IsPlace(options.Backup!) ? null : siloKeyFile),
        };
        try
        {
            // The notes name the moment, which the report does itself.
            var input = new BackupInput(source, static _ => { })
            {
                Refusal = "The backup cannot be used.",
                Warn = warn,
            };
            return await input.ReadAsync(own: null, (header, lines) => CheckAsync(header, lines, stop), stop);
        }
        catch (AdminException failure)
        {
            throw new IOException(failure.Message, failure);
        }
    }

    private static IEnumerable<ExportLine> SetPartsAside(
        IEnumerable<ExportLine> lines, PartSpool spool, CancellationToken stop)
    {
        foreach (var line in lines)
        {
            stop.ThrowIfCancellationRequested();
            if (!line.IsOfPart)
            {
                yield return line;
            }
            else if (line.Part is { } part && RegisterCheck.NeedsParts(line.Owner.Text))
            {
                spool.Add(new RegisterKey(line.Key!), part);
            }
        }
    }

    private async Task<string> CheckAsync(ExportHeader header, IEnumerable<ExportLine> lines, CancellationToken stop)
    {
        if (header.Prefix is not "")
        {
            warn($"The file has only the keys that begin with '{header.Prefix}'. No other data was checked.");
        }

        var keys = DeclaredKeys.In(header);
        var check = checkOf(new(keys));
        using var spool = new PartSpool();
        await Parallel.ForEachAsync(
            SetPartsAside(lines, spool, stop), stop, (line, token) => check.RunAsync(line, spool, token));
        return $"the backup of cluster {header.ClusterId} from {header.Moment ?? header.Began:u}";
    }
}
