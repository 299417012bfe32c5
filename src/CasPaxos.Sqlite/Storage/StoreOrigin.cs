using System.Globalization;
using System.IO.Hashing;
using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite.Files;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Keeps the note by which a store sees that its files were copied. <see cref="Origins"/> decides what follows from
/// it. Safe for concurrent use.
/// </summary>
/// <remarks>
/// The note is an empty file beside the store. Its name has the file's own id and the store's latest mark. A copy in
/// new files has the wrong id. A copy over the existing files cannot overwrite the note, whose name has changed since.
/// </remarks>
/// <param name="path">The full path of the store's file.</param>
internal sealed partial class StoreOrigin(string path)
{
    private readonly Lock _gate = new();
    private readonly string _folder = Path.GetDirectoryName(path)!;
    private readonly string _prefix = $"{path}.origin-";
    private (string Id, OpeningMark? Mark)? _note;

    /// <summary>Returns true if a text has the form of the names that <see cref="FindCopy"/> returns.</summary>
    public static bool IsNameOfCopy(string text) => NameOfCopy().IsMatch(text);

    /// <summary>
    /// Notes a copy that has brought no note along, because an earlier release wrote its original. Only the times of
    /// its file show it, so call this before the store is opened and written to.
    /// </summary>
    /// <exception cref="StoreException">The folder cannot be written.</exception>
    public void NoteCopyOfEarlierRelease() => Use(() =>
    {
        var isCopy = File.Exists(path) && FileIds.IsYoungerThanItsContent(path) && List().Count == 0;
        if (isCopy)
        {
            PrivateFile.Create(PathOf("copy", mark: null));
            StorePlace.Sync(_folder);
        }

        return isCopy;
    });

    /// <summary>Returns a name for the files if they are a copy; otherwise null. Each copy has another name.</summary>
    /// <exception cref="StoreException">The folder cannot be read.</exception>
    public string? FindCopy(IReadOnlyList<OpeningMark> own, bool hadNote) => Use(() =>
    {
        List<OriginNote> notes = [.. List().Select(Read)];
        if (!Origins.IsCopy(own, notes, hadNote))
        {
            return null;
        }

        var facts = Encoding.UTF8.GetBytes($"{FileIds.Of(path)} {string.Join(' ', notes)} {string.Join(' ', own)}");
        return string.Create(CultureInfo.InvariantCulture, $"copy-{XxHash3.HashToUInt64(facts) >> 16:x12}");
    });

    /// <summary>
    /// Returns the file by which an operator confirms a copy. It needs no restart, which would give the copy another
    /// name on a file system that changes its ids at each mount.
    /// </summary>
    public string ConfirmationOf(string copy) => $"{path}.confirmed-{copy}";

    /// <summary>Makes these files the original, durably. Call it when the store may serve.</summary>
    /// <exception cref="StoreException">The folder cannot be written.</exception>
    public void Adopt() => Use(() =>
    {
        // The file becomes a note only with its id in its name. Otherwise a crash would leave a wrong one.
        var found = List();
        var file = found.Count > 0 ? found[0] : $"{path}.origin";
        if (!File.Exists(file))
        {
            PrivateFile.Create(file);
        }

        found.Skip(1).ToList().ForEach(File.Delete);
        var id = FileIds.Of(file);
        if (file != PathOf(id, mark: null))
        {
            File.Move(file, PathOf(id, mark: null), overwrite: true);
        }

        Array.ForEach(Directory.GetFiles(_folder, Path.GetFileName(ConfirmationOf("copy-*"))), File.Delete);
        StorePlace.Sync(_folder);
        return _note = (id, null);
    });

    /// <summary>Notes a mark that is durable. It needs no sync and may fail: an older note is safe.</summary>
    public void Advance(OpeningMark mark)
    {
        lock (_gate)
        {
            if (_note is not var (id, noted) || (noted?.Opening == mark.Opening && noted?.Mark >= mark.Mark))
            {
                return;
            }

            try
            {
                File.Move(PathOf(id, noted), PathOf(id, mark), overwrite: true);
                _note = (id, mark);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // The next mark tries again.
            }
        }
    }

    /// <summary>Deletes the notes that a wiped store has left. A new store would take itself for its copy.</summary>
    public void ForgetWiped()
    {
        if (Directory.Exists(_folder) && !StoreFiles.Exist(path))
        {
            List().ForEach(File.Delete);
        }
    }

    [GeneratedRegex(@"^copy-[0-9a-f]{12}\z")]
    private static partial Regex NameOfCopy();

    private string PathOf(string id, OpeningMark? mark) => mark is var (opening, number)
        ? string.Create(CultureInfo.InvariantCulture, $"{_prefix}{id}-{opening:n}-{number}")
        : _prefix + id;

    private List<string> List() =>
        [.. Directory.EnumerateFiles(_folder).Where(file => file.StartsWith(_prefix, StringComparison.Ordinal))
            .Order(StringComparer.Ordinal)];

    private OriginNote Read(string file) =>
        file[_prefix.Length..] is var name && name.Split('-') is [var id, var first, var second]
        && Guid.TryParse(first, out var opening) && long.TryParse(second, CultureInfo.InvariantCulture, out var mark)
            ? new OriginNote(id, FileIds.Of(file), new OpeningMark(opening, mark))
            : new OriginNote(name, FileIds.Of(file), Mark: null);

    private T Use<T>(Func<T> use)
    {
        try
        {
            lock (_gate)
            {
                return use();
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new StoreException(
                $"its folder cannot be used: {failure.Message} {StoreFiles.AccessRemedy}", failure);
        }
    }
}
