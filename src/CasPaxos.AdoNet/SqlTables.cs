using System.Data.Common;
using System.Globalization;
using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.AdoNet;

/// <summary>The tables of a replica, through the statements of a dialect. Not safe for concurrent use.</summary>
internal sealed class SqlTables(SqlConnectionUse sql, SqlDialect dialect) : IReplicaTables
{
    /// <summary>Above every byte of UTF-8.</summary>
    private const byte AboveText = 0xF8;

    private static readonly (string, object?) None = ("none", Array.Empty<byte>());
    private static readonly (string, object?) AnyMark = ("most", long.MaxValue);

    private Head? _latest; // The server sends the state only if the generation is another one.

    /// <summary>True if a command has changed a register or the head, or may have. The caller resets it.</summary>
    public bool MayHaveWritten { get; set; }

    /// <inheritdoc/>
    /// <exception cref="InvalidDataException">The tables hold no replica, or do not belong together.</exception>
    public Task<TableRows> ReadAsync(IReadOnlyCollection<RegisterKey> keys) => ReadAsync(keys, withValues: true);

    /// <summary>Does the same. Without values, each row has only the head and the length of its record.</summary>
    public async Task<TableRows> ReadAsync(IReadOnlyCollection<RegisterKey> keys, bool withValues) =>
        Require(await SelectAsync(
            dialect.Read(keys.Count, withValues),
            keys.Select((key, i) => Named('k', i, dialect.ToStored(key.ToUtf8()))))).Read;

    /// <summary>Reads a register of the membership through the view of <c>client.sql</c>.</summary>
    public async Task<TableRows> ReadMembershipAsync(RegisterKey key) =>
        Require(await SelectAsync(dialect.ReadMembership, [Named('k', 0, dialect.ToStored(key.ToUtf8()))])).Read;

    /// <summary>Reads the head; null if the tables are empty.</summary>
    public async Task<Head?> FindHeadAsync() => (await SelectAsync(dialect.Read(keys: 0), []))?.Read.Head;

    /// <summary>True if no table has a row.</summary>
    public async Task<bool> AreEmptyAsync() => (await sql.QueryAsync(SqlDialect.AnyRows))[0][0][0] == "0";

    /// <summary>Reads the first rows of a request's range, after a stored key, in the order of the keys.</summary>
    public async Task<TableRange> ScanAsync(ScanRequest request, byte[] after, int limit, bool withValues)
    {
        var first = Encoding.UTF8.GetBytes(request.Prefix);
        byte[] last = [.. first, AboveText];
        if (request.Through?.ToUtf8() is { } through && through.AsSpan().SequenceCompareTo(last) < 0)
        {
            last = through;
        }

        (string, object?)[] range =
            [("after", dialect.ToStored(after)), ("first", dialect.ToStored(first)), ("last", dialect.ToStored(last))];
        return Require(await SelectAsync(dialect.Scan(limit, withValues), range));
    }

    public async Task<bool> WriteAsync(Head head, IReadOnlyList<RowWrite> rows)
    {
        var parameters = new List<(string, object?)>(2 + (rows.Count * 4)) { Generation(head), Mark(head) };
        for (var i = 0; i < rows.Count; i++)
        {
            var (key, _, row) = rows[i].Stored;
            parameters.AddRange(Identify(rows[i].Stored, i));
            parameters.Add(Named('b', i, RowCodec.Encode(key, row)));
            parameters.Add(Named('r', i, rows[i].KeepsValue ? null : row.Value.ToArray()));
        }

        // MySQL counts an update twice. It inserts a row that is missing although nobody has erased it.
        return await TryAsync(dialect.Write(rows.Count), parameters, isOneStatement: true) is { } affected
            && (dialect.IsApplied(affected, rows.Sum(static row => row.Stored.Stamp == 1 ? 1 : 2))
                ? true
                : throw new InvalidDataException("rows of its table of registers have vanished."));
    }

    /// <remarks>
    /// Other processes raise the mark all the time, which is no conflict. Only a new opening must know the last mark of
    /// the one before it.
    /// </remarks>
    public Task<bool> ReplaceHeadAsync(Head head, Head next, IReadOnlyList<StoredRow> erased) => TryAsync(
        dialect.ReplaceHead(erased.Count),
        [
            Generation(head), Mark(head), next.State.Opening == head.State.Opening ? AnyMark : ("most", head.Mark),
            .. Describe(next), .. erased.SelectMany(Identify),
        ],
        rowsMeant: 1 + erased.Count);

    /// <returns>False if there is a head already.</returns>
    public Task<bool> CreateHeadAsync(Head head) =>
        TryAsync(dialect.CreateHead, [None, Mark(head), .. Describe(head)], rowsMeant: 2);

    /// <summary>Raises the mark by one, so that it is above that of the given head.</summary>
    /// <returns>False if the generation has changed.</returns>
    public Task<bool> RaiseMarkAsync(Head head) =>
        TryAsync(dialect.RaiseMark, [None, Generation(head), Mark(head), AnyMark], rowsMeant: 2);

    public Task FlushAsync() => dialect.ShowsCommitsEarly ? CommitAsync() : Task.CompletedTask;

    /// <summary>Makes one small commit, which no reader notices.</summary>
    public Task CommitAsync() => sql.ExecuteAsync(dialect.Flush, None);

    /// <summary>Returns the marks that this replica knows of another one.</summary>
    public async Task<List<OpeningMark>> RecallAsync(Guid other)
    {
        List<OpeningMark> marks = [];
        await sql.ReadAsync(
            dialect.Recall,
            [("incarnation", other.ToByteArray(bigEndian: true))],
            row => marks.Add(new(new Guid(((byte[])row.GetValue(0)).AsSpan(0, 16), bigEndian: true), row.GetInt64(1))));
        return marks;
    }

    public Task HearAsync(Guid other, OpeningMark mark) => sql.ExecuteAsync(
        dialect.Hear,
        ("incarnation", other.ToByteArray(bigEndian: true)),
        ("opening", mark.Opening.ToByteArray(bigEndian: true)),
        ("mark", mark.Mark));

    private static (string, object?) Generation(Head head) => ("generation", head.Generation);

    private static (string, object?) Mark(Head head) => ("mark", head.Mark);

    private static (string, object?)[] Describe(Head next) =>
        [("next", next.Generation), ("state", HeadCodec.Encode(next.State))];

    private static (string, object?) Named(char letter, int index, object? value) =>
        (string.Create(CultureInfo.InvariantCulture, $"{letter}{index}"), value);

    private static TableRange Require(TableRange? found) => found ?? throw new InvalidDataException(
        $"its tables were emptied, or never initialised. {Registers.Slots.StoredIdentity.Remedy}");

    private (string, object?)[] Identify(StoredRow row, int index) =>
        [Named('k', index, dialect.ToStored(row.Key.ToUtf8())), Named('s', index, row.Stamp)];

    private async Task<TableRange?> SelectAsync(string query, IEnumerable<(string, object?)> parameters)
    {
        var (head, count, last, rows) = ((Head?)null, 0, Array.Empty<byte>(), new List<StoredRow>());
        await sql.ReadAsync(query, [None, ("known", _latest?.Generation ?? 0), .. parameters], row =>
        {
            var stored = dialect.FromStored((byte[])row.GetValue(3));
            if (stored.Length == 0)
            {
                head = ToHead(row);
                return;
            }

            (count, last) = (count + 1, stored);
            if (RegisterKey.TryFromUtf8(stored, out var key)) // No client has written an invalid key.
            {
                var record = row.FieldCount == 6 ? null : row.IsDBNull(6) ? [] : (byte[])row.GetValue(6);
                rows.Add(RowCodec.Decode(key, row.GetInt64(4), (byte[])row.GetValue(5), record));
            }
        });
        _latest = head;
        return head is null ? null : new(new(head, rows), count, last);
    }

    private Head ToHead(DbDataReader row)
    {
        var state = row.IsDBNull(2) ? _latest!.State : HeadCodec.Decode((byte[])row.GetValue(2));
        return row.GetInt64(4) == row.GetInt64(1)
            ? new(row.GetInt64(0), row.GetInt64(1), state)
            : throw new InvalidDataException(
                "caspaxos_head and caspaxos_register are from different times, so one of them was restored. " +
                Registers.Slots.StoredIdentity.Remedy);
    }

    private async Task<bool> TryAsync(string command, List<(string, object?)> parameters, int rowsMeant) =>
        await TryAsync(command, parameters, isOneStatement: false) is { } affected
        && dialect.IsApplied(affected, rowsMeant);

    /// <summary>Runs a conditional command, and returns the rows that it has affected; null after a conflict.</summary>
    private async Task<int?> TryAsync(string command, List<(string, object?)> parameters, bool isOneStatement)
    {
        var before = MayHaveWritten;
        try
        {
            MayHaveWritten = true;
            return await sql.ExecuteAsync(command, parameters);
        }
        catch (DbException failure) when (dialect.IsConflict(AdoNetDriver.NumberOf(failure)))
        {
            MayHaveWritten = before;
            if (!isOneStatement)
            {
                await sql.ExecuteAsync(dialect.Rollback);
            }

            return null;
        }
        catch (DbException failure) when (dialect.IsRolledBack(AdoNetDriver.NumberOf(failure)))
        {
            MayHaveWritten = before;
            throw;
        }
    }
}

/// <summary>The rows of a range of keys.</summary>
/// <param name="Read">The head, and the rows with valid keys.</param>
/// <param name="Count">The number of rows that the database has sent, also with invalid keys.</param>
/// <param name="Last">The key of the last of these.</param>
internal sealed record TableRange(TableRows Read, int Count, byte[] Last);
