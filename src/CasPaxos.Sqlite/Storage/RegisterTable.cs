using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Sqlite.Storage;

/// <summary>The rows of the registers, except for the recent ones. Reads and writes over one connection.</summary>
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

    private const string Columns =
        "promised_counter, promised_proposer, accepted_counter, accepted_proposer, value, checksum, key";

    private const int KeyColumn = 6;

    private readonly Statement _read = connection.Prepare($"SELECT {Columns} FROM register WHERE key = ?1");
    private readonly Statement _scan = connection.Prepare(
        $"SELECT {Columns} FROM register WHERE key >= ?1 ORDER BY key");

    private readonly Statement _write = connection.Prepare($"""
        REPLACE INTO register ({Columns}) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)
        """);

    private readonly Statement _delete = connection.Prepare("DELETE FROM register WHERE key = ?1");

    /// <summary>Reads a row.</summary>
    /// <param name="key">The register.</param>
    /// <returns>Null if there is none; <see cref="AcceptorRow.Lost"/> if it is damaged (rule M15).</returns>
    public AcceptorRow? Read(RegisterKey key)
    {
        Span<byte> buffer = stackalloc byte[RegisterKey.BytesMax];
        var utf8 = buffer[..Encoding.UTF8.GetBytes(key.Text, buffer)];
        _read.Bind(1, utf8);
        try
        {
            return _read.Step() ? ReadRow(_read, utf8) : null;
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
        if (row is null)
        {
            _delete.Bind(1, utf8).Run();
            return;
        }

        _write.Bind(1, row.Promised.Counter).Bind(2, row.Promised.Proposer.Value)
            .Bind(3, row.Accepted.Counter).Bind(4, row.Accepted.Proposer.Value)
            .Bind(5, row.Value.Span)
            .Bind(6, ChecksumOf(utf8, row.Promised, row.Accepted, row.Value.Span))
            .Bind(7, utf8)
            .Run();
    }

    /// <summary>Reads a page of rows.</summary>
    /// <exception cref="StoreException">A key is damaged.</exception>
    public ScanPage Scan(ScanRequest request)
    {
        var prefix = Encoding.UTF8.GetBytes(request.Prefix);
        var through = request.Through?.ToUtf8();

        // The smallest key after another key is that key followed by a zero byte.
        byte[] from = request.After is { } after ? [.. after.ToUtf8(), 0] : [];
        _scan.Bind(1, from.AsSpan().SequenceCompareTo(prefix) > 0 ? from : prefix);
        var rows = new List<ScannedRow>();
        var bytes = 0L;
        try
        {
            while (_scan.Step())
            {
                var key = _scan.Bytes(KeyColumn);
                if (!key.StartsWith(prefix) || (through is not null && key.SequenceCompareTo(through) > 0))
                {
                    break;
                }

                // The next page begins after the last key. A key in the wrong place would hide the rows before it.
                if (!RegisterKey.TryFromUtf8(key, out var register) || (rows.Count > 0 && register <= rows[^1].Key))
                {
                    throw new StoreException(
                        $"the key {Convert.ToHexString(key)} or the one before it is damaged. Replace the slot.");
                }

                if (rows.Count == request.Limit || bytes >= ScanRequest.ValueBytesMax)
                {
                    return new ScanPage(rows, Complete: false);
                }

                var row = ReadRow(_scan, key);

                // Count the whole value even if only its head is returned, because SQLite reads all of it. The limit
                // keeps the transaction short.
                bytes += row.Value.Length;
                rows.Add(ToScanned(register, row, request));
            }
        }
        finally
        {
            _scan.Reset();
        }

        return new ScanPage(rows, Complete: true);
    }

    /// <summary>Returns a row as the result of a scan.</summary>
    public static ScannedRow ToScanned(RegisterKey key, AcceptorRow row, ScanRequest request) => new(
        key,
        row.Accepted,
        request.WithValues || row.Value.Length <= RecordHead.BytesMax
            ? row.Value
            : row.Value[..RecordHead.BytesMax].ToArray(),
        row.Promised);

    private static AcceptorRow ReadRow(Statement statement, ReadOnlySpan<byte> key)
    {
        var promised = new Ballot(statement.Number(0), new ProposerId(statement.Id(1)));
        var accepted = new Ballot(statement.Number(2), new ProposerId(statement.Id(3)));
        var value = statement.Bytes(4);
        var isIntact = statement.Number(5) == ChecksumOf(key, promised, accepted, value);
        return isIntact ? new AcceptorRow(promised, accepted, value.ToArray()) : AcceptorRow.Lost;
    }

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
}
