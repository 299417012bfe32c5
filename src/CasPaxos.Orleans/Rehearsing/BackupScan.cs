using CasPaxos.Orleans.Validation;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Reads a backup file, or one moment of a continuous backup, for a rehearsal.</summary>
internal sealed class BackupScan(RehearsalOptions options, RegisterCheck check, Action<string> warn)
{
    /// <summary>They take 8 MiB, and keep the chains short up to many millions of logs.</summary>
    private const int Buckets = 1 << 20;

    /// <returns>What it has read, for people.</returns>
    public async Task<string> RunAsync(CancellationToken stop)
    {
        var name = PathText.Read(options.Backup!);
        try
        {
            var keys = options.BackupKeyFile is { } file ? BackupKeys.Read(PathText.Read(file)) : null;
            return await (BackupPlace.IsAddress(name) || Directory.Exists(name)
                ? ReadPlaceAsync(new BackupPlace(name), keys, stop)
                : ReadFileAsync(name, keys, stop));
        }
        catch (FormatException wrong)
        {
            throw new ArgumentException(wrong.Message, wrong);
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

    private async Task<string> ReadPlaceAsync(BackupPlace place, BackupKeys? keys, CancellationToken stop)
    {
        using var store = new ChainStore(place.Open()) { Keys = keys };
        var catalog = new BackupCatalog(place, await store.ListAsync("", stop));
        var choice = await catalog.ChooseAsync(store, options.At, own: null, stop);
        foreach (var warning in choice.Warnings)
        {
            warn(warning);
        }

        using var chain = await ChainReader.OpenAsync(store, choice.Chain, new Pace(TimeProvider.System), stop);
        return await CheckAsync(chain.Header, chain.Lines, stop);
    }

    private async Task<string> ReadFileAsync(string path, BackupKeys? keys, CancellationToken stop)
    {
        await using var opened = File.OpenRead(path);
        if (options.At is not null)
        {
            throw new ArgumentException(
                "A file has only one moment. Leave the time out, or name the place of a continuous backup.");
        }

        await using var file =
            opened.CanSeek ? opened : await ScratchFile.FillAsync(copy => opened.CopyToAsync(copy, stop));
        await using var plain = BackupCipher.IsEncrypted(file)
            ? await ScratchFile.FillAsync(copy => BackupCipher.DecryptAsync(file, copy, keys, stop))
            : file;
        using var reader = new ExportReader(plain);
        return await CheckAsync(reader.Header.RequireWhole(), reader.ReadAll(), stop);
    }

    private async Task<string> CheckAsync(ExportHeader header, IEnumerable<ExportLine> lines, CancellationToken stop)
    {
        if (header.Prefix is not "")
        {
            warn($"The file has only the keys that begin with '{header.Prefix}'. No other data was checked.");
        }

        using var spool = new PartSpool(Buckets);
        await Parallel.ForEachAsync(
            SetPartsAside(lines, spool, stop), stop, (line, token) => check.RunAsync(line, spool, token));
        return $"the backup of cluster {header.ClusterId} from {header.Moment ?? header.Began:u}";
    }
}
