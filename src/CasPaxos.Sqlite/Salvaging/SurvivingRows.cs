using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Salvaging;

/// <summary>Collects the best row of each key from the pages of a store. A new table sorts them.</summary>
/// <param name="table">An empty table.</param>
internal sealed class SurvivingRows(RegisterTable table)
{
    private readonly SortedDictionary<long, (ReadOnlyMemory<byte> Bytes, int Trust)> _entries = [];
    private readonly SortedSet<RegisterKey> _outdated = [];

    /// <summary>The identity of the store; null if it is lost.</summary>
    public StoredIdentity? Identity { get; private set; }

    /// <summary>How many registers were found.</summary>
    public long Count { get; private set; }

    /// <summary>True if an entry of recent rows has failed its checksum.</summary>
    public bool HasDamagedEntry => _entries.Values.Any(static entry => entry.Trust == 0);

    /// <summary>The registers that have an earlier value, because their latest one is damaged.</summary>
    public IReadOnlyCollection<RegisterKey> Outdated => _outdated;

    /// <summary>Reads a row of the table "identity"; null for another row, or a damaged one.</summary>
    /// <exception cref="StoreException">The store has another format.</exception>
    public static StoredIdentity? ReadIdentity(PageRow row, bool isIntact)
    {
        if (row is not { RowId: 1, Form: ['n', 'n', 'i', 'i', ..] form })
        {
            return null;
        }

        if (isIntact && !StoreFormat.IsKnown(row.Number(0)))
        {
            throw new StoreException(StoreFormat.Describe(row.Number(0)));
        }

        var ids = new StoredIdentity { Complete = row.Number(1) != 0, ClusterId = row.Id(2), Incarnation = row.Id(3) };
        return form is [_, _, _, _, 't' or '-', 't' or '-', 'n']
            ? AcceptorTables.Verify(ids, row.Text(4), row.Text(5), row.Number(6))
            : null;
    }

    /// <summary>Adds a row of a page. Its form shows to which table it belongs.</summary>
    /// <exception cref="StoreException">The store has another format, or the new table cannot be written.</exception>
    public void Add(PageRow row, SurvivingPage page)
    {
        switch (row)
        {
            case { RowId: null, Form: ['b' or 'i', 'n', 'i', 'n', 'i', 'b' or 'i', 'n'] }:
                AddRegister(row, first: 0, value: 5);
                break;
            case { RowId: not null, Form: ['-', 'b' or 'i', 'n', 'i', 'n', 'i', 'n', 'b', 'b' or 'i'] }:
                AddRegister(row, first: 1, value: 7);
                break;
            case { RowId: null, Form: ['b' or 'i', 'n', 'b', 'n', 'b', 'n', 'n'] }:
                // The key of a large row. It is named as damaged if that row is not found.
                if (page.IsIntact && page.IsInUse && RegisterKey.TryFromUtf8(row.Bytes(0).Span, out var key))
                {
                    Keep(key, AcceptorRow.Lost, replaces: false);
                }

                break;
            case { RowId: { } id, Form: "-b" or "-i" }:
                var trust = !RecentTable.IsIntact(id, row.Bytes(1).Span) ? 0 : page.IsInUse ? 2 : 1;
                if (!_entries.TryGetValue(id, out var known) || known.Trust < trust)
                {
                    _entries[id] = (row.Bytes(1), trust);
                }

                break;
            default:
                if (ReadIdentity(row, page.IsIntact) is { } found
                    && (found.Configuration?.Epoch ?? 0) >= (Identity?.Configuration?.Epoch ?? 0))
                {
                    Identity = found;
                }

                break;
        }
    }

    /// <summary>Applies the recent rows, after all pages were added.</summary>
    /// <param name="isDamaged">False if the pages are intact. The last row of each key then counts as it is.</param>
    public void ApplyRecent(bool isDamaged)
    {
        var before = new Dictionary<RegisterKey, AcceptorRow?>();
        var changes = _entries.Values
            .SelectMany(entry => RecentTable.ReadWhatIsLeft(entry.Bytes.Span, before), (entry, change) =>
                (change.Key, change.Row, entry.Trust))
            .ToList();
        foreach (var (key, row, trust) in changes.Where(static one => !ReferenceEquals(one.Row, RecentRows.InTable)))
        {
            var isReplaced = ReferenceEquals(before[key], RecentRows.InTable);
            if (row is not null)
            {
                if (isDamaged || !isReplaced)
                {
                    Keep(key, row, replaces: !isDamaged);
                }
            }
            else if (trust == 2 && !isReplaced) // A deletion has no ballot. An old one could remove a newer register.
            {
                Count -= table.Read(key) is null ? 0 : 1;
                table.Write(key, row: null);
                _outdated.Remove(key);
            }
        }
    }

    private static bool HasValue(RegisterKey key, AcceptorRow row) =>
        !row.Accepted.IsZero && new ValueChecksum(key).IsIntact(row.Value.Span, row.Accepted);

    private void AddRegister(PageRow row, int first, int value)
    {
        var utf8 = row.Bytes(first).Span;
        if (RegisterKey.TryFromUtf8(utf8, out var key))
        {
            var found = new AcceptorRow(
                new Ballot(row.Number(first + 1), new ProposerId(row.Id(first + 2))),
                new Ballot(row.Number(first + 3), new ProposerId(row.Id(first + 4))),
                row.Bytes(value));

            // A salvage needs no promise, so the checksum of the value is enough.
            var isIntact = HasValue(key, found)
                || row.Number(6) == RegisterTable.ChecksumOf(utf8, found.Promised, found.Accepted, found.Value.Span);
            Keep(key, isIntact ? found : AcceptorRow.Lost, replaces: false);
        }
    }

    /// <summary>Keeps the newest intact value. Without one, a damaged value stays, so that its key is named.</summary>
    private void Keep(RegisterKey key, AcceptorRow row, bool replaces)
    {
        var known = table.Read(key);
        Count += known is null ? 1 : 0;
        if (known is null || replaces
            || (HasValue(key, row), row.Accepted).CompareTo((HasValue(key, known), known.Accepted)) > 0)
        {
            table.Write(key, row);
            _outdated.Remove(key);
        }
        else if (row.Accepted > known.Accepted)
        {
            _outdated.Add(key);
        }
    }
}
