using CasPaxos.Acceptors;

namespace CasPaxos.Sqlite.Reading;

/// <summary>The rows that a scan has taken from a spool. They count only while unchanged (rule D3).</summary>
internal sealed class SpooledRows(WrittenKeys written)
{
    private readonly Dictionary<RegisterKey, (long Id, AcceptorRow Row)> _rows = [];

    public void Add(RegisterKey key, (long Id, AcceptorRow Row) copy) => _rows[key] = copy;

    public bool Has(RegisterKey key) => _rows.TryGetValue(key, out var copy) && Find(key, copy.Id) is not null;

    /// <summary>
    /// Returns the row to which a key points; null if it must be read. Call it within the transaction that has read
    /// the pointer, because every change which that one sees is then among the written keys.
    /// </summary>
    public AcceptorRow? Find(RegisterKey key, long id) =>
        _rows.TryGetValue(key, out var copy) && copy.Id == id && !written.MayContain(key) ? copy.Row : null;
}
