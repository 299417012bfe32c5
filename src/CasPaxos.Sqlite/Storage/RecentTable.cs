using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using CasPaxos.Acceptors;
using CasPaxos.Copies;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// The log of changed rows. A transaction adds all rows that it changes as one entry, which costs a page or two. In the
/// table of the registers, each row would cost a page. Reads and writes over one connection.
/// </summary>
/// <remarks>
/// Most bytes of a small record are the ids of its latest operations, which its previous version has too. So a row can
/// refer to one part of its previous value, if the same generation has it. A generation is always removed as a whole.
/// </remarks>
internal sealed class RecentTable(Connection connection)
{
    public const string Schema = """
        CREATE TABLE recent ( -- Rows that are newer than those in the table "register". For each key, the last counts.
            id   INTEGER NOT NULL PRIMARY KEY,
            rows BLOB    NOT NULL
        );
        """;

    private const int ChecksumBytes = sizeof(ulong);
    private const int BallotBytes = RegisterTable.BallotBytes;

    // The byte after a key.
    private const byte Deleted = 0;
    private const byte Present = 1;
    private const byte InTable = 2; // Only format 5 writes it.
    private const byte Direct = 3; // The same, followed by the accepted ballot for the journal.

    /// <summary>Where the repeated part of a value begins. The bytes before it change with each version.</summary>
    private const int RepeatAt = 128;

    /// <summary>The shortest part that is worth a reference.</summary>
    private const int RepeatBytesMin = 16;

    private readonly Statement _all = connection.Prepare("SELECT id, rows FROM recent ORDER BY id");
    private readonly Statement _add = connection.Prepare("INSERT INTO recent (id, rows) VALUES (?1, ?2)");
    private readonly Statement _remove = connection.Prepare("DELETE FROM recent WHERE id <= ?1");
    private readonly ArrayBufferWriter<byte> _entry = new();

    private Statement Some => field ??= connection.Prepare("SELECT rows FROM recent WHERE id > ?1 AND id <= ?2");

    /// <summary>Adds an entry.</summary>
    /// <param name="id">Greater than those of all earlier entries.</param>
    /// <param name="rows">The changed rows; null for a deleted one. See <see cref="RecentRows.InTable"/> too.</param>
    /// <param name="direct">The rows that the same commit writes into their table. Only their keys are added.</param>
    /// <param name="before">The rows of the earlier entries.</param>
    /// <returns>The size of the entry, in bytes.</returns>
    public int Add(
        long id,
        Dictionary<RegisterKey, AcceptorRow?> rows,
        List<(RegisterKey Key, AcceptorRow Row)> direct,
        RecentRows before)
    {
        _entry.ResetWrittenCount();
        foreach (var (key, row) in rows)
        {
            if (!ReferenceEquals(row, RecentRows.InTable))
            {
                Write(key, row, before.FindYoungValue(key).Span);
            }
        }

        foreach (var (key, row) in direct)
        {
            WriteKey(key, Direct);
            RegisterTable.Write(row.Accepted, _entry.GetSpan(BallotBytes));
            _entry.Advance(BallotBytes);
        }

        BinaryPrimitives.WriteUInt64LittleEndian(
            _entry.GetSpan(ChecksumBytes), XxHash3.HashToUInt64(_entry.WrittenSpan, id));
        _entry.Advance(ChecksumBytes);
        _add.Bind(1, id).Bind(2, _entry.WrittenSpan).Run();
        return _entry.WrittenCount;
    }

    /// <summary>Removes all entries up to an id.</summary>
    public void RemoveThrough(long id) => _remove.Bind(1, id).Run();

    /// <summary>
    /// Reads all entries. Returns the last row of each key, and the id of the last entry (0 if there is none).
    /// </summary>
    /// <param name="changed">Gets the id of each entry, and its keys with their ballots.</param>
    /// <exception cref="StoreException">An entry is damaged.</exception>
    public (Dictionary<RegisterKey, AcceptorRow?> Rows, long LastId) ReadAll(Action<long, List<CopiedRow>> changed)
    {
        var rows = new Dictionary<RegisterKey, AcceptorRow?>();
        var last = 0L;
        try
        {
            while (_all.Step())
            {
                last = _all.Number(0);
                var entry = _all.Bytes(1);
                if (!IsIntact(last, entry))
                {
                    throw AcceptorTables.Damaged("the recent rows");
                }

                var changes = new List<CopiedRow>();
                for (entry = entry[..^ChecksumBytes]; !entry.IsEmpty;)
                {
                    var (key, row) = Read(ref entry, rows, isSalvage: false, out var accepted);
                    rows[key] = row; // If the last one is InTable, the recent rows ignore the key.
                    changes.Add(new CopiedRow(key, accepted));
                }

                changed(last, changes);
            }
        }
        finally
        {
            _all.Reset();
        }

        return (rows, last);
    }

    /// <summary>Reads all pages of some entries.</summary>
    public void Touch(long after, long through)
    {
        try
        {
            for (Some.Bind(1, after).Bind(2, through); Some.Step();)
            {
                _ = Some.Bytes(0);
            }
        }
        finally
        {
            Some.Reset();
        }
    }

    /// <summary>Returns true if an entry passes its checksum.</summary>
    public static bool IsIntact(long id, ReadOnlySpan<byte> entry) => entry.Length >= ChecksumBytes
        && XxHash3.HashToUInt64(entry[..^ChecksumBytes], id)
            == BinaryPrimitives.ReadUInt64LittleEndian(entry[^ChecksumBytes..]);

    /// <summary>
    /// Reads the rows of an entry for a salvage. The entry may be damaged, and earlier ones may be missing. So only the
    /// checksum of a value shows whether it is right.
    /// </summary>
    /// <param name="entry">The entry.</param>
    /// <param name="before">The rows of the earlier entries. The rows of this one are added.</param>
    public static List<(RegisterKey Key, AcceptorRow? Row)> ReadWhatIsLeft(
        ReadOnlySpan<byte> entry, Dictionary<RegisterKey, AcceptorRow?> before)
    {
        var rows = new List<(RegisterKey Key, AcceptorRow? Row)>();
        try
        {
            while (entry.Length > ChecksumBytes)
            {
                rows.Add(Read(ref entry, before, isSalvage: true, out _));
                before[rows[^1].Key] = rows[^1].Row;
            }
        }
        catch (ArgumentException)
        {
            // A key or a length is damaged, so the next row cannot be found.
        }

        return rows;
    }

    /// <summary>
    /// Writes a row: the length of the key, the key, and its kind. A present row continues with its two ballots, the
    /// length of its value, the offset and length of the repeated part in the previous value, and the other bytes.
    /// </summary>
    private void Write(RegisterKey key, AcceptorRow? row, ReadOnlySpan<byte> previous)
    {
        WriteKey(key, row is null ? Deleted : Present);
        if (row is null)
        {
            return;
        }

        var value = row.Value.Span;
        var (offset, repeated) = FindRepeated(value, previous);
        var bytes = _entry.GetSpan((2 * BallotBytes) + (3 * sizeof(int)));
        RegisterTable.Write(row.Promised, bytes);
        RegisterTable.Write(row.Accepted, bytes[BallotBytes..]);
        var end = 2 * BallotBytes;
        foreach (var number in (ReadOnlySpan<int>)[value.Length, offset, repeated])
        {
            BinaryPrimitives.WriteInt32LittleEndian(bytes[end..], number);
            end += sizeof(int);
        }

        var head = Math.Min(value.Length, RepeatAt);
        _entry.Advance(end);
        _entry.Write(value[..head]);
        _entry.Write(value[(head + repeated)..]);
    }

    /// <summary>Writes the length of a key, and then the key.</summary>
    public static void WriteKey(ArrayBufferWriter<byte> target, RegisterKey key)
    {
        var bytes = target.GetSpan(sizeof(ushort) + RegisterKey.BytesMax);
        var length = System.Text.Encoding.UTF8.GetBytes(key.Text, bytes[sizeof(ushort)..]);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes, (ushort)length);
        target.Advance(sizeof(ushort) + length);
    }

    private void WriteKey(RegisterKey key, byte kind)
    {
        WriteKey(_entry, key);
        _entry.Write([kind]);
    }

    private static (int Offset, int Length) FindRepeated(ReadOnlySpan<byte> value, ReadOnlySpan<byte> previous) =>
        value.Length >= RepeatAt + RepeatBytesMin
        && previous.IndexOf(value.Slice(RepeatAt, RepeatBytesMin)) is >= 0 and var offset
            ? (offset, value[RepeatAt..].CommonPrefixLength(previous[offset..]))
            : default;

    private static (RegisterKey Key, AcceptorRow? Row) Read(
        ref ReadOnlySpan<byte> entry, Dictionary<RegisterKey, AcceptorRow?> before, bool isSalvage, out Ballot accepted)
    {
        var key = RegisterKey.FromUtf8(Take(ref entry, BinaryPrimitives.ReadUInt16LittleEndian(Take(ref entry, 2))));
        if (Take(ref entry, 1)[0] is (Deleted or InTable or Direct) and var kind)
        {
            accepted = kind == Direct ? RegisterTable.ReadBallot(Take(ref entry, BallotBytes)) : Ballot.Zero;
            return (key, kind == Deleted ? null : RecentRows.InTable);
        }

        var promised = RegisterTable.ReadBallot(Take(ref entry, BallotBytes));
        accepted = RegisterTable.ReadBallot(Take(ref entry, BallotBytes));
        var (length, offset, repeated) = (TakeNumber(ref entry), TakeNumber(ref entry), TakeNumber(ref entry));
        var previous = before.GetValueOrDefault(key)?.Value ?? default;
        var head = Take(ref entry, Math.Min(length, RepeatAt));
        var rest = Take(ref entry, length - head.Length - repeated);
        if (offset + repeated > previous.Length)
        {
            return isSalvage
                ? (key, new AcceptorRow(promised, accepted, default))
                : throw AcceptorTables.Damaged("the recent rows");
        }

        byte[] value = [.. head, .. previous.Span.Slice(offset, repeated), .. rest];
        return (key, new AcceptorRow(promised, accepted, value));
    }

    private static int TakeNumber(ref ReadOnlySpan<byte> entry) =>
        BinaryPrimitives.ReadInt32LittleEndian(Take(ref entry, sizeof(int)));

    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> entry, int length)
    {
        var taken = entry[..length];
        entry = entry[length..];
        return taken;
    }
}
