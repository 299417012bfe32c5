using System.CommandLine;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>The place of a continuous backup that a command reads.</summary>
internal sealed class PlaceSource : IDisposable
{
    public static readonly Option<string?> At = new("--at")
    {
        Description = "For a continuous backup: takes the last moment up to this time, such as 2026-12-21T14:05Z, " +
            "'2026-12-21 14:05' in local time, or '20m ago'. Default: the newest moment, " +
            "but undo needs a time.",
        HelpName = "TIME",
    };

    public static readonly Option<string?> KeyFile = new("--backup-key-file")
    {
        Description = $"The file with the keys of an encrypted backup. {KeyVariable}.",
        HelpName = "FILE",
    };

    private const string KeyVariable = "CASPAXOS_BACKUP_KEY_FILE";

    private readonly CommandContext _context;
    private readonly ChainStore _store;

    private PlaceSource(CommandContext context, ChainStore store, BackupCatalog catalog) =>
        (_context, _store, Catalog) = (context, store, catalog);

    public BackupCatalog Catalog { get; }

    /// <summary>True unless the text names a file or standard input.</summary>
    public static bool IsPlace(string text) => BackupPlace.IsAddress(text) || Directory.Exists(text.Trim());

    public static BackupKeys? ReadKeys(CommandContext context) => Refuse(() =>
        (context.Get(KeyFile) ?? Environment.GetEnvironmentVariable(KeyVariable))?.Trim() is [_, ..] path
            ? BackupKeys.Read(path)
            : null);

    public static async Task<PlaceSource> ListAsync(CommandContext context, string text)
    {
        var (place, keys) = (Refuse(() => new BackupPlace(text)), ReadKeys(context));
        var store = new ChainStore(place.Open()) { Keys = keys };
        try
        {
            return new PlaceSource(context, store, new BackupCatalog(place, await store.ListAsync("", context.Token)));
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    /// <summary>Chooses the moment of <see cref="At"/>, says which one it is, and begins to read it.</summary>
    /// <param name="own">The cluster whose backup comes first; null for none.</param>
    /// <exception cref="InvalidDataException">A file is damaged, or needs another key.</exception>
    public async Task<ChainReader> OpenAsync(Guid? own = null)
    {
        var now = TimeProvider.System.GetUtcNow();
        var time = _context.Get(At) is { } at ? MomentText.Read(at, now, TimeZoneInfo.Local) : null;
        var choice = await Catalog.ChooseAsync(_store, time, own, _context.Token);
        _context.Printer.Note(
            $"Reading the moment {BackupCatalog.Format(choice.Moment)}: a base and {choice.Chain.Count - 1:N0} " +
            $"increments, {choice.Chain.Sum(static file => file.Bytes):N0} bytes.");
        var isPlain = _store.Keys is not null && choice.Chain.Any(static file => !file.IsEncrypted);
        foreach (var warning in choice.Warnings.Concat(
            isPlain ? ["Some files are not encrypted, so the key cannot prove who has written them."] : []))
        {
            _context.Printer.Note($"Warning: {warning}");
        }

        return await ChainReader.OpenAsync(_store, choice.Chain, new Pace(TimeProvider.System), _context.Token);
    }

    public void Dispose() => _store.Dispose();

    private static T Refuse<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (FormatException wrong)
        {
            throw CommandFailedException.Usage(wrong.Message);
        }
    }
}
