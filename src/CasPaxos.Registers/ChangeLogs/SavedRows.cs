using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.ChangeLogs;

/// <summary>
/// The old rows of a <see cref="RollingSnapshot"/>. Keys and ballots are in memory, and values in a file. Not safe for
/// concurrent use.
/// </summary>
/// <param name="newFile">Makes the file, at the first row.</param>
/// <param name="memoryMax">The most bytes for keys and ballots.</param>
/// <param name="findFileMax">Returns the most bytes for values, once the file is made.</param>
internal sealed class SavedRows(Func<Stream> newFile, long memoryMax, Func<long> findFileMax) : IDisposable
{
    /// <summary>What an entry takes beside the characters of its key.</summary>
    private const int EntryBytes = 128;

    private readonly SortedSet<Entry> _entries = new(Comparer<Entry>.Create(static (a, b) => a.Key.CompareTo(b.Key)));
    private Stream? _file;
    private long? _fileMax;
    private long _memory;
    private long _length;
    private bool _hasFailed;

    /// <summary>Takes rows until they have the bytes of a page.</summary>
    public static List<CutRow> TakePage(IEnumerable<CutRow> rows)
    {
        var page = new List<CutRow>();
        var bytes = 0L;
        foreach (var row in rows)
        {
            page.Add(row);
            bytes += row.Value.Length;
            if (bytes >= ScanRequest.ValueBytesMax)
            {
                break;
            }
        }

        return page;
    }

    public bool Contains(RegisterKey key) => _entries.Contains(new(key));

    /// <summary>Saves a row, unless its key has one.</summary>
    /// <returns>False if there is no room for it.</returns>
    public bool TryAdd(CutRow row)
    {
        if (Contains(row.Key))
        {
            return true;
        }

        var memory = _memory + EntryBytes + (2 * row.Key.Text.Length);
        if (_hasFailed || memory > memoryMax)
        {
            return false;
        }

        try
        {
            _file ??= newFile();
            _fileMax ??= findFileMax();
            if (_length + row.Value.Length > _fileMax)
            {
                return false;
            }

            _file.Position = _length;
            _file.Write(row.Value.Span);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _hasFailed = true; // An encrypted file must not get other bytes at the same place.
            return false;
        }

        _entries.Add(new(row.Key, row.Accepted, _length, row.Value.Length));
        _length += row.Value.Length;
        _memory = memory;
        return true;
    }

    /// <exception cref="IOException">The file cannot be read.</exception>
    public CutRow? Find(RegisterKey key) => _entries.TryGetValue(new(key), out var entry) ? Load(entry) : null;

    /// <inheritdoc cref="Find" path="/exception"/>
    public CutPage Read(RegisterKey? after, int limit)
    {
        if (_entries.Count == 0 || after >= _entries.Max.Key)
        {
            return new([], Complete: true);
        }

        var rest = _entries.GetViewBetween(after is { } key ? new(key) : _entries.Min, _entries.Max);
        var rows = TakePage(rest.SkipWhile(entry => entry.Key == after).Take(limit).Select(Load));
        return new(rows, Complete: rows[^1].Key == _entries.Max.Key);
    }

    public void Dispose()
    {
        _file?.Dispose();
        _entries.Clear();
    }

    private CutRow Load(Entry entry)
    {
        var value = new byte[entry.Length];
        _file!.Position = entry.Offset;
        _file.ReadExactly(value);
        return new(entry.Key, entry.Accepted, value);
    }

    private readonly record struct Entry(RegisterKey Key, Ballot Accepted = default, long Offset = 0, int Length = 0);
}
