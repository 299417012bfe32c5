using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Reading;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// The rows of the registers, except for the recent ones. For a row in <see cref="LargeTable"/>, this table has only
/// the key, and the id of that row in place of the value. Reads and writes over one connection.
/// </summary>
internal sealed class RegisterTable(Connection connection)
{
    /// <summary>Without a rowid, SQLite stores whole rows in one tree, in the byte order of their keys.</summary>
    public const string Schema = """
        CREATE TABLE register (
            key               BLOB    NOT NULL PRIMARY KEY, -- UTF-8.
            promised_counter  INTEGER NOT NULL,
            promised_proposer BLOB    NOT NULL,             -- 16 bytes.
            accepted_counter  INTEGER NOT NULL,             -- 0 where there is only a promise.
            accepted_proposer BLOB    NOT NULL,
            value             BLOB    NOT NULL,
            checksum          INTEGER NOT NULL              -- XXH3 over all of the row.
        ) WITHOUT ROWID;
        """;

    /// <summary>The length of a ballot that <see cref="Write(Ballot, Span{byte})"/> has written.</summary>
    public const int BallotBytes = sizeof(long) + 16;

    /// <summary>The columns of a row, in the order of <see cref="Bind"/> and <see cref="ReadRow"/>.</summary>
    public const string Columns =
        "promised_counter, promised_proposer, accepted_counter, accepted_proposer, value, checksum, key";

    public const int ValueColumn = 4;
    public const int KeyColumn = 6;

    /// <summary>
    /// The key of a large row needs no checksum, and has 1 there if the row is a tombstone. That is only a hint for
    /// sweeps (rule D4), so earlier releases may ignore it.
    /// </summary>
    public const int FlagColumn = 5;

    /// <summary>The greatest value in the tree of the keys. Up to this size, a second lookup would cost more.</summary>
    private const int SmallBytesMax = 512;

    private readonly LargeTable _large = new(connection);
    private readonly Statement _read = connection.Prepare($"SELECT {Columns} FROM register WHERE key = ?1");
    private readonly Statement _scan = connection.Prepare(
        $"SELECT {Columns} FROM register WHERE key >= ?1 ORDER BY key");

    private readonly Statement _writeSmall = connection.Prepare($"""
        INSERT INTO register ({Columns}) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)
        ON CONFLICT DO UPDATE SET promised_counter = ?1, promised_proposer = ?2, accepted_counter = ?3,
            accepted_proposer = ?4, value = ?5, checksum = ?6
        WHERE typeof(value) <> 'integer'
        """);

    private readonly Statement _readId = connection.Prepare(
        "SELECT value, checksum FROM register WHERE key = ?1 AND typeof(value) = 'integer'");

    private readonly Statement _writeId = connection.Prepare(
        $"REPLACE INTO register ({Columns}) VALUES (0, x'', 0, x'', ?1, ?3, ?2)");

    private readonly Statement _delete = connection.Prepare("DELETE FROM register WHERE key = ?1");

    public LargeTable Large => _large;

    /// <summary>Gets each key before its row is written or deleted. Any thread may set it.</summary>
    public Action<RegisterKey>? Writing { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    private Statement SetFlag => field ??= connection.Prepare(
        "UPDATE register SET checksum = 1 WHERE key = ?1 AND typeof(value) = 'integer'");

    /// <summary>Reads a row.</summary>
    /// <param name="key">The register.</param>
    /// <param name="valueOnlyOf">Leaves the value out unless it was accepted with this ballot.</param>
    /// <returns>Null if there is none; <see cref="AcceptorRow.Lost"/> if it is damaged (rule M15).</returns>
    public AcceptorRow? Read(RegisterKey key, Ballot? valueOnlyOf = null)
    {
        Span<byte> buffer = stackalloc byte[RegisterKey.BytesMax];
        var utf8 = buffer[..Encoding.UTF8.GetBytes(key.Text, buffer)];
        _read.Bind(1, utf8);
        try
        {
            return _read.Step() ? Follow(_read, utf8, valueOnlyOf) : null;
        }
        finally
        {
            _read.Reset();
        }
    }

    /// <summary>Writes a whole row (rule 4), or deletes it.</summary>
    /// <param name="key">The register.</param>
    /// <param name="row">The row; null to delete it.</param>
    public void Write(RegisterKey key, AcceptorRow? row)
    {
        Span<byte> buffer = stackalloc byte[RegisterKey.BytesMax];
        var utf8 = buffer[..Encoding.UTF8.GetBytes(key.Text, buffer)];
        Writing?.Invoke(key);
        if (row is null)
        {
            Delete(utf8);
        }
        else if (row.Value.Length > SmallBytesMax)
        {
            var known = FindId(utf8);
            var (id, flag) = (_large.Write(known?.Id, utf8, row), RecordCodec.IsTombstone(row.Value.Span) ? 1L : 0);
            if ((id, flag) != known)
            {
                _writeId.Bind(1, id).Bind(2, utf8).Bind(3, flag).Run();
            }
        }
        else
        {
            Bind(_writeSmall, utf8, row).Run();
            if (connection.Changes == 0) // The row was a large one.
            {
                Delete(utf8);
                _writeSmall.Run();
            }
        }
    }

    /// <summary>Reads the pages of a row, and returns the size of its value.</summary>
    public int Touch(RegisterKey key)
    {
        try
        {
            var found = !_read.Bind(1, key.ToUtf8().AsSpan()).Step() ? null
                : _read.IsNumber(ValueColumn) ? _large.Seek(_read.Number(ValueColumn))
                : _read;
            return found?.Bytes(ValueColumn).Length ?? 0;
        }
        finally
        {
            _large.EndScan();
            _read.Reset();
        }
    }

    /// <summary>Flags the key of a large row as that of a tombstone. Returns false if it has no such row.</summary>
    public bool FlagTombstone(RegisterKey key)
    {
        SetFlag.Bind(1, key.ToUtf8().AsSpan()).Run();
        return connection.Changes == 1;
    }

    /// <inheritdoc cref="TableScan.Read"/>
    public ScanPage Scan(ScanRequest request, ScanHints? hints = null) =>
        new TableScan(_scan, _large, request).Read(hints ?? ScanHints.None);

    /// <inheritdoc cref="TableScan.ListLarge"/>
    public (List<RegisterKey> Keys, int Examined) ListLarge(ScanRequest request, Func<bool> mustEnd) =>
        new TableScan(_scan, _large, request).ListLarge(mustEnd);

    /// <summary>Returns a row as the result of a scan.</summary>
    public static ScannedRow ToScanned(RegisterKey key, AcceptorRow row, ScanRequest request) => new(
        key,
        row.Accepted,
        request.WithValues || row.Value.Length <= RecordHead.BytesMax
            ? row.Value
            : row.Value[..RecordHead.BytesMax].ToArray(),
        row.Promised);

    /// <summary>Reads and checks the <see cref="Columns"/> of the current row of a statement.</summary>
    public static AcceptorRow ReadRow(Statement statement, ReadOnlySpan<byte> key, Ballot? valueOnlyOf) =>
        IsIntact(statement, key, out var promised, out var accepted, out var value)
            ? new AcceptorRow(promised, accepted, (valueOnlyOf ?? accepted) == accepted ? value.ToArray() : default)
            : AcceptorRow.Lost;

    /// <summary>Binds the <see cref="Columns"/> to the first parameters of a statement.</summary>
    public static Statement Bind(Statement statement, ReadOnlySpan<byte> key, AcceptorRow row) => statement
        .Bind(1, row.Promised.Counter).Bind(2, row.Promised.Proposer.Value)
        .Bind(3, row.Accepted.Counter).Bind(4, row.Accepted.Proposer.Value)
        .Bind(5, row.Value.Span)
        .Bind(6, ChecksumOf(key, row.Promised, row.Accepted, row.Value.Span))
        .Bind(7, key);

    /// <summary>Returns the checksum over key, promise, accepted ballot and value (rule 21).</summary>
    public static long ChecksumOf(ReadOnlySpan<byte> key, Ballot promised, Ballot accepted, ReadOnlySpan<byte> value)
    {
        Span<byte> head = stackalloc byte[(2 * BallotBytes) + RegisterKey.BytesMax];
        Write(promised, head);
        Write(accepted, head[BallotBytes..]);

        // A damaged row may have a key that is longer than any valid key.
        var known = key[..Math.Min(key.Length, RegisterKey.BytesMax)];
        known.CopyTo(head[(2 * BallotBytes)..]);
        var ofHead = XxHash3.HashToUInt64(head[..((2 * BallotBytes) + known.Length)], key.Length);
        return unchecked((long)XxHash3.HashToUInt64(value, (long)ofHead));
    }

    /// <summary>Writes the counter and the proposer of a ballot.</summary>
    public static void Write(Ballot ballot, Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, ballot.Counter);
        ballot.Proposer.Value.TryWriteBytes(bytes[sizeof(long)..], bigEndian: true, out _);
    }

    /// <summary>Reads what <see cref="Write(Ballot, Span{byte})"/> has written.</summary>
    public static Ballot ReadBallot(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt64LittleEndian(bytes),
        new ProposerId(new Guid(bytes[sizeof(long)..BallotBytes], bigEndian: true)));

    /// <summary>Reads the <see cref="Columns"/> without a copy of the value, and checks them.</summary>
    public static bool IsIntact(
        Statement row, ReadOnlySpan<byte> key, out Ballot promised, out Ballot accepted, out ReadOnlySpan<byte> value)
    {
        promised = new Ballot(row.Number(0), new ProposerId(row.Id(1)));
        accepted = new Ballot(row.Number(2), new ProposerId(row.Id(3)));
        value = row.Bytes(ValueColumn);
        return row.Number(5) == ChecksumOf(key, promised, accepted, value);
    }

    private AcceptorRow Follow(Statement statement, ReadOnlySpan<byte> key, Ballot? valueOnlyOf) =>
        statement.IsNumber(ValueColumn)
            ? _large.Read(statement.Number(ValueColumn), key, valueOnlyOf)
            : ReadRow(statement, key, valueOnlyOf);

    private (long Id, long Flag)? FindId(ReadOnlySpan<byte> key)
    {
        _readId.Bind(1, key);
        try
        {
            return _readId.Step() ? (_readId.Number(0), _readId.Number(1)) : null;
        }
        finally
        {
            _readId.Reset();
        }
    }

    private void Delete(ReadOnlySpan<byte> key)
    {
        if (FindId(key) is var (id, _))
        {
            _large.Delete(id);
        }

        _delete.Bind(1, key).Run();
    }
}
