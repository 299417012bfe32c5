using System.IO.Compression;
using System.Text;
using CasPaxos.Increments;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>
/// The files of continuous backups in one place. It packs and encrypts them in the temporary folder, and limits the
/// time of each transfer. Each method throws <see cref="IOException"/> if the storage fails. Safe for concurrent use.
/// </summary>
internal sealed class ChainStore(IBackupStorage storage, TimeProvider? time = null) : IDisposable
{
    private const int ReadsMax = 3;

    /// <summary>A slower transfer counts as one that hangs.</summary>
    private const int BytesPerSecondMin = 256 * 1024;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>Level 1 cannot undo the growth by base64, and higher levels cost several times the CPU.</summary>
    private static readonly ZLibCompressionOptions Packing = new() { CompressionLevel = 2 };

    /// <summary>Null to write plain files.</summary>
    public BackupKeys? Keys { get; set; }

    /// <summary>Lists the files of one cluster; for an empty folder name, of all clusters.</summary>
    public async Task<List<ChainFile>> ListAsync(string folder, CancellationToken stop)
    {
        var found = new Dictionary<string, long>();
        await LimitAsync(
            (extend, token) => storage.ListAsync(
                folder,
                page =>
                {
                    page.ToList().ForEach(one => found[one.Name] = one.Bytes);
                    extend(); // A listing may take any time, as long as its pages keep coming.
                },
                token),
            Patience,
            stop);
        return
        [
            .. found.Select(static one => ChainFile.Parse(one.Key, one.Value)).OfType<ChainFile>()
                .Select(file => file with { IsDamaged = file.Bytes == 0 || found.ContainsKey(file.NoteName) }),
        ];
    }

    public async Task DeleteAsync(ChainFile file, CancellationToken stop)
    {
        await LimitAsync(token => storage.DeleteAsync(file.Name, token), bytes: 0, stop);
        if (file.IsDamaged)
        {
            await DeleteNoteAsync(file, stop);
        }
    }

    /// <summary>Marks a file as damaged in the storage, so that this is known after the cluster is lost.</summary>
    public async Task WriteNoteAsync(ChainFile file, string reason, CancellationToken stop)
    {
        using var text = new MemoryStream(Encoding.UTF8.GetBytes($"{reason}\n"));
        await LimitAsync(token => storage.CreateAsync(file.NoteName, text, token), bytes: 0, stop);
    }

    public Task DeleteNoteAsync(ChainFile file, CancellationToken stop) =>
        LimitAsync(token => storage.DeleteAsync(file.NoteName, token), bytes: 0, stop);

    /// <summary>Writes a file. A base is read again before it gets into the storage.</summary>
    /// <returns>The file with its name, and the number of registers that it lacks.</returns>
    public async Task<(ChainFile File, long Unreadable)> WriteAsync(
        ChainFile file, ExportContent content, Pace pace, ILogSurvey? logs, CancellationToken stop)
    {
        var (keys, unreadable) = (Keys, 0L);
        await using var packed = await ScratchFile.FillAsync(async target =>
        {
            await using var packer = new GZipStream(target, Packing, leaveOpen: true);
            unreadable = (await content.WriteAsync(packer, pace, stop)).Unreadable;
        });
        if (file.Parent is null)
        {
            unreadable = await Surroundings.RunLong(
                () => new ExportSurvey(packed, wants: null, logs, stop).UnreadableCount);
            packed.Position = 0;
        }

        await using var stored = keys is null
            ? packed
            : await ScratchFile.FillAsync(target => BackupCipher.EncryptAsync(packed, target, keys, stop));
        file = file with { IsEncrypted = keys is not null, Bytes = stored.Length };
        await LimitAsync(token => storage.CreateAsync(file.Name, stored, token), file.Bytes, stop);
        return (file, unreadable);
    }

    /// <summary>Returns a decrypted copy of a file.</summary>
    /// <exception cref="InvalidDataException">It cannot be decrypted.</exception>
    public async Task<Stream> OpenAsync(ChainFile file, CancellationToken stop)
    {
        var copy = await DownloadAsync(file, stop);
        if (!file.IsEncrypted)
        {
            return copy;
        }

        await using (copy)
        {
            return await ScratchFile.FillAsync(target => BackupCipher.DecryptAsync(copy, target, Keys, stop));
        }
    }

    public void Dispose() => storage.Dispose();

    /// <summary>The SDKs repeat a request that fails, but not a download that breaks off.</summary>
    private async Task<Stream> DownloadAsync(ChainFile file, CancellationToken stop)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await ScratchFile.FillAsync(
                    target => LimitAsync(token => storage.ReadAsync(file.Name, target, token), file.Bytes, stop));
            }
            catch (IOException) when (attempt < ReadsMax)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(200 * attempt), Surroundings.Clock, stop);
            }
        }
    }

    private Task LimitAsync(Func<CancellationToken, Task> call, long bytes, CancellationToken stop) =>
        LimitAsync((_, token) => call(token), Patience + TimeSpan.FromSeconds(bytes / BytesPerSecondMin), stop);

    /// <summary>The call gets an action that starts its time again.</summary>
    private async Task LimitAsync(Func<Action, CancellationToken, Task> call, TimeSpan limit, CancellationToken stop)
    {
        using var deadline = new CancellationTokenSource(limit, time ?? Surroundings.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
        try
        {
            await call(() => deadline.CancelAfter(limit), either.Token);
        }
        catch (OperationCanceledException late) when (!stop.IsCancellationRequested)
        {
            throw new IOException($"The storage did not answer within {limit.TotalSeconds:N0} s.", late);
        }
    }
}
