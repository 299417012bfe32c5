using CasPaxos.Increments;
using CasPaxos.Logs.Formats;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Reads a file of export, backup or salvage, or one moment of a continuous backup.</summary>
/// <param name="source">What to read.</param>
/// <param name="note">Learns which moment is read.</param>
internal sealed class BackupInput(BackupSource source, Action<string> note)
{
    /// <summary>Names the key file for commands and programs that have no setting for it.</summary>
    public const string KeyVariable = "CASPAXOS_BACKUP_KEY_FILE";

    /// <summary>Begins the message for a damaged file.</summary>
    public string Refusal { get; init; } = AdminException.Refused;

    /// <summary>Reads the same moment once more. It works only inside the function that gets the lines.</summary>
    public FileReading? Again { get; private set; }

    /// <summary>The header of a file after its last line. Its trailer may have withdrawn the moment.</summary>
    public ExportHeader? Confirmed { get; private set; }

    /// <summary>Gets the warnings. By default, they are notes.</summary>
    public Action<string> Warn { get; init; } = warning => note($"Warning: {warning}");

    /// <summary>Opens a pipe in place of the file; null for none.</summary>
    public Func<Stream>? OpenPipe { get; init; }

    /// <summary>Set it if the moment is written into a cluster, where an earlier run may have begun.</summary>
    public Repetition? Repetition { get; set; }

    /// <summary>The keys that were given. They are read only once, because their file may be a pipe.</summary>
    public BackupKeys? Keys => field ??= ReadKeys(source.KeyFile);

    /// <summary>False for a file, which has only one restore point.</summary>
    public bool IsContinuous => IsPlace(source.Location);

    /// <summary>True unless the text names a file or standard input.</summary>
    public static bool IsPlace(string text) => BackupPlace.IsAddress(text) || Directory.Exists(text.Trim());

    /// <summary>Reads a key file; null if none is named.</summary>
    /// <exception cref="AdminException">It cannot be read, or has no valid keys.</exception>
    public static BackupKeys? ReadKeys(string? keyFile) =>
        keyFile?.Trim() is [_, ..] path ? RefuseFormat(() => BackupKeys.Read(path)) : null;

    /// <summary>
    /// Returns a stream that can seek. The checksum is at the end, so a pipe or a chain is read completely before
    /// anything of it is used.
    /// </summary>
    /// <exception cref="AdminException">The file cannot be read.</exception>
    public Task<Stream> OpenAsync(CancellationToken stop) => IsPlace(source.Location)
        ? ReadAsync(
            own: null,
            (header, lines) => new ExportContent(header, lines).SpoolAsync(new(TimeProvider.System), stop),
            stop)
        : RefuseDamageAsync(() => OpenFileAsync(stop));

    /// <summary>Gives a function the lines of the file or of the moment. It must enumerate them to their end.</summary>
    /// <param name="own">The cluster whose continuous backup comes first; null for none.</param>
    /// <param name="use">The function.</param>
    /// <param name="stop">Stops the work.</param>
    public Task<T> ReadAsync<T>(
        Guid? own, Func<ExportHeader, IEnumerable<ExportLine>, Task<T>> use, CancellationToken stop) =>
        RefuseDamageAsync(async () =>
        {
            if (IsPlace(source.Location))
            {
                using var store = OpenPlace(out var place);
                using var chain = await OpenMomentAsync(store, place, own, stop);
                return await use(chain.Header, chain.Lines);
            }

            await using var file = await OpenFileAsync(stop);
            Again = FileSettlement.ReadingOf(file);
            using var reader = new ExportReader(file);
            var result = await use(reader.Header.RequireWhole(), reader.ReadAll());
            Confirmed = reader.Header;
            return result;
        });

    /// <summary>
    /// Returns what the place knows of the time after a restore point: the newest header of its cluster, and that of
    /// each cluster that has begun after the end of this one. A copy that ran beside it does not count.
    /// </summary>
    public async Task<List<ExportHeader>> ReadLaterAsync(ExportHeader chosen, bool acceptsLoss, CancellationToken stop)
    {
        if (!IsContinuous)
        {
            return [];
        }

        using var store = OpenPlace(out _);
        var files = await store.ListAsync("", stop);
        var own = files.FindAll(file => file.Folder is "" || file.Folder == ChainFile.FolderOf(chosen.ClusterId));
        var end = own.Max(static file => (DateTimeOffset?)file.Moment);
        var successors = files.OrderBy(static file => file.Moment).GroupBy(static file => file.Folder)
            .Where(folder => folder.First().Moment > end);
        var headers = new List<ExportHeader>();
        foreach (var folder in successors.Prepend(own.Where(file => file.Moment > chosen.Moment)))
        {
            if (await ReadNewestAsync(store, folder, acceptsLoss, stop) is { } header)
            {
                headers.Add(header);
            }
        }

        return headers;
    }

    /// <summary>Lists the files of a continuous backup.</summary>
    public async Task<BackupCatalog> ListAsync(CancellationToken stop)
    {
        using var store = OpenPlace(out var place);
        return new BackupCatalog(place, await store.ListAsync("", stop));
    }

    /// <summary>Reads and checks the whole file.</summary>
    /// <exception cref="AdminException">It is damaged, or not complete.</exception>
    public ExportSurvey Survey(Stream file, Func<RegisterKey, bool>? wants, CancellationToken stop)
    {
        try
        {
            return new ExportSurvey(file, wants, new LogSurvey(), stop);
        }
        catch (InvalidDataException wrong)
        {
            throw AdminException.Invalid($"{Refusal} {wrong.Message}");
        }
    }

    private static T RefuseFormat<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (FormatException wrong)
        {
            throw AdminException.Invalid(wrong.Message);
        }
    }

    /// <summary>Fills a scratch file, and closes the input.</summary>
    private static async Task<Stream> CopyAsync(Stream input, Func<Stream, Task> fill)
    {
        try
        {
            return await ScratchFile.FillAsync(fill);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"Nothing was changed. The {(input.CanSeek ? "file" : "pipe")} cannot be copied to " +
                $"{Path.GetTempPath()}: {(failure.InnerException ?? failure).Message} " +
                $"Set {ScratchFile.Variable} to a folder with room for it.",
                failure);
        }
        finally
        {
            await input.DisposeAsync();
        }
    }

    private ChainStore OpenPlace(out BackupPlace place)
    {
        place = RefuseFormat(() => new BackupPlace(source.Location));
        var keys = Keys;
        return new ChainStore(place.Open()) { Keys = keys };
    }

    private async Task<ChainReader> OpenMomentAsync(
        ChainStore store, BackupPlace place, Guid? own, CancellationToken stop)
    {
        var (files, at) = (await store.ListAsync("", stop), source.At);
        if (Repetition is not null)
        {
            (files, at) = await Repetition.ChooseAsync(store, files, at, note, stop);
        }

        var choice = await new BackupCatalog(place, files).ChooseAsync(store, at, own, stop);
        var increments = choice.Chain.Count == 2 ? "1 increment" : $"{choice.Chain.Count - 1:N0} increments";
        note($"Reading the restore point {BackupCatalog.Format(choice.Moment)}: a base and {increments}, " +
            $"{choice.Chain.Sum(static file => file.Bytes):N0} bytes.");
        var isPlain = store.Keys is not null && choice.Chain.Any(static file => !file.IsEncrypted);
        foreach (var warning in choice.Warnings.Concat(
            isPlain ? ["Some files are not encrypted, so the key cannot prove who has written them."] : []))
        {
            Warn(warning);
        }

        Again = FileSettlement.ReadingOf(store, choice.Chain, stop);
        return await ChainReader.OpenAsync(store, choice.Chain, new Pace(TimeProvider.System), stop);
    }

    /// <summary>A damaged file is a common reason to restore an earlier one, so it must not prevent that.</summary>
    private async Task<ExportHeader?> ReadNewestAsync(
        ChainStore store, IEnumerable<ChainFile> files, bool acceptsLoss, CancellationToken stop)
    {
        foreach (var (index, file) in files.OrderByDescending(static one => (one.Number, -one.Bytes)).Index())
        {
            try
            {
                using var reader = await ChainReader.OpenAsync(store, [file], new Pace(TimeProvider.System), stop);
                _ = reader.Lines.Count(); // The checksum is at the end.
                return reader.Header;
            }
            catch (Exception wrong) when (wrong is InvalidDataException or IOException or UnauthorizedAccessException)
            {
                if (wrong is not InvalidDataException && !acceptsLoss)
                {
                    throw AdminException.Refuse(
                        "A later file, which knows the grains that were erased since, cannot be read: " +
                        $"{wrong.Message} Try again. Or add --accept-loss, and then erase those grains again.");
                }

                if (index == 0)
                {
                    Warn($"{wrong.Message} Grains that were erased after the last readable file may come back.");
                }
            }
        }

        return null;
    }

    private async Task<T> RefuseDamageAsync<T>(Func<Task<T>> read)
    {
        try
        {
            return await read();
        }
        catch (InvalidDataException wrong)
        {
            throw AdminException.Invalid($"{Refusal} {wrong.Message}");
        }
    }

    private async Task<Stream> OpenFileAsync(CancellationToken stop)
    {
        if (OpenPipe is null && !File.Exists(source.Location))
        {
            throw AdminException.Invalid(
                $"'{source.Location}' is neither a file nor a folder that this user can see. Name the file of a " +
                "backup or an export, or the place that a continuous backup writes to.");
        }

        if (source.At is not null)
        {
            throw AdminException.Invalid(
                "A file has only one restore point. Leave --at out, or name the place of a continuous backup.");
        }

        var input = OpenPipe?.Invoke() ?? UserFiles.Open(source.Location, new FileStreamOptions());

        // WaitAsync is needed, because a read from a pipe ignores the token.
        var file = input.CanSeek
            ? input
            : await CopyAsync(input, copy => input.CopyToAsync(copy, stop).WaitAsync(stop));
        return BackupCipher.IsEncrypted(file)
            ? await CopyAsync(file, copy => BackupCipher.DecryptAsync(file, copy, Keys, stop))
            : file;
    }
}
