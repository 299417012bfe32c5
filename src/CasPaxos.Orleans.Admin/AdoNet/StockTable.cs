using System.Runtime.CompilerServices;
using Npgsql;
using NpgsqlTypes;

namespace CasPaxos.Orleans.Admin;

/// <summary>A row of Orleans' ADO.NET storage.</summary>
/// <param name="ServiceId">The id of the grain's service.</param>
/// <param name="State">The name of the state.</param>
/// <param name="Key">The key of the grain.</param>
/// <param name="Payload">The serialized state; null for none.</param>
/// <param name="OtherColumn">
/// The column of an older version that contains the state instead; null for none. Today's serializers do not read it.
/// </param>
/// <param name="Repeated">
/// True if there are other rows of this state. Orleans' own script for the table allows this, as it has no unique key.
/// </param>
internal sealed record StockRow(
    string ServiceId,
    string State,
    StockKey Key,
    byte[]? Payload,
    string? OtherColumn = null,
    bool Repeated = false)
{
    /// <summary>The hash of <see cref="State"/>.</summary>
    public int StateHash
    {
        get;
        init
        {
            field = value;
            Hasher = StockHash.Identify(State, value);
        }
    }

    /// <summary>The time of the last write.</summary>
    public DateTimeOffset Modified { get; init; }

    /// <summary>The hasher that the storage had at that time.</summary>
    public StockHasher Hasher { get; private init; } = StockHasher.Other;

    public PayloadClass Class => field ??= PayloadClass.Of(Payload);

    /// <summary>True if the state was cleared.</summary>
    public bool IsCleared => Payload is null && OtherColumn is null;

    /// <summary>True if both rows have the same state of the same grain, by the same hasher.</summary>
    public bool IsSameAs(StockRow other) =>
        (ServiceId, State, StateHash, Key) == (other.ServiceId, other.State, other.StateHash, other.Key);

    /// <summary>Returns the one of Orleans' hashers that has given the key its hash; null for none.</summary>
    public StockHasher? FindKeyHasher() =>
        (Hasher == StockHasher.Orleans3 ? StockHasher.Orleans3 : StockHasher.Default) is var known
        && Key.HasHashOf(known)
            ? known
            : null;
}

/// <summary>The table of Orleans' ADO.NET storage on PostgreSQL. See also <see cref="HashedStockTable"/>.</summary>
internal sealed class StockTable(NpgsqlDataSource source, string? serviceId)
{
    // The order begins like Orleans' index, so that a page does not require sorting the whole table. Rows of one state
    // are adjacent. The ctid makes the order total if there are several.
    private const string Order =
        """
        grainidhash, graintypehash, grainidn0, grainidn1, serviceid COLLATE "C", graintypestring COLLATE "C",
        coalesce(grainidextensionstring, '') COLLATE "C", grainidextensionstring IS NULL, ctid
        """;

    private const int PageRows = 1000;

    /// <summary>Reads all rows, page by page.</summary>
    public async IAsyncEnumerable<StockRow> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        StockRow? held = null; // Kept until the next row shows whether there are several of this state.
        await foreach (var row in ReadPagesAsync(cancellationToken))
        {
            var same = held is not null && held.IsSameAs(row);
            if (held is not null)
            {
                yield return same ? held with { Repeated = true } : held;
            }

            held = row with { Repeated = same };
        }

        if (held is not null)
        {
            yield return held;
        }
    }

    private async IAsyncEnumerable<StockRow> ReadPagesAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var otherColumn = await FindOtherColumnsAsync(cancellationToken);
        (StockRow Row, NpgsqlTid Place)? last = null;
        int count;
        do
        {
            count = 0;
            await using var command = PageCommand(last, otherColumn);
            await using var reader = await command.ExecuteReaderAsync(cancellationToken);
            while (await reader.ReadAsync(cancellationToken))
            {
                var key = new StockKey(
                    reader.GetInt64(0),
                    reader.GetInt64(1),
                    await reader.IsDBNullAsync(2, cancellationToken) ? null : reader.GetString(2),
                    reader.GetInt32(3));
                var payload = await reader.IsDBNullAsync(8, cancellationToken) ? null : reader.GetFieldValue<byte[]>(8);
                var other = payload is null && !await reader.IsDBNullAsync(9, cancellationToken)
                    ? reader.GetString(9)
                    : null;
                var row = new StockRow(reader.GetString(5), reader.GetString(6), key, payload, other)
                {
                    StateHash = reader.GetInt32(4),
                    Modified = DateTime.SpecifyKind(reader.GetDateTime(10), DateTimeKind.Utc),
                };
                last = (row with { Payload = null }, reader.GetFieldValue<NpgsqlTid>(7));
                count++;
                yield return row;
            }
        }
        while (count == PageRows);
    }

    /// <summary>
    /// Creates an SQL expression for the name of the older column that contains a row's state. The tables of Orleans 3
    /// have columns for JSON and XML, and a table that was upgraded may still have them.
    /// </summary>
    private async Task<string> FindOtherColumnsAsync(CancellationToken cancellationToken)
    {
        await using var command = source.CreateCommand(
            """
            SELECT attname::text FROM pg_attribute
             WHERE attrelid = to_regclass('orleansstorage') AND attname IN ('payloadjson', 'payloadxml')
               AND NOT attisdropped
            """);
        await using var reader = await command.ExecuteReaderAsync(cancellationToken);
        var cases = new List<string>();
        while (await reader.ReadAsync(cancellationToken))
        {
            var column = reader.GetString(0);
            cases.Add($"WHEN {column} IS NOT NULL THEN '{(column == "payloadjson" ? "PayloadJson" : "PayloadXml")}'");
        }

        return cases.Count == 0 ? "NULL::text" : $"CASE {string.Join(' ', cases)} END";
    }

    private NpgsqlCommand PageCommand((StockRow Row, NpgsqlTid Place)? after, string otherColumn)
    {
        var command = source.CreateCommand();
        var conditions = new List<string> { "true" };
        if (serviceId is not null)
        {
            conditions.Add("serviceid = @only");
            command.Parameters.AddWithValue("only", serviceId);
        }

        if (after is var (row, place))
        {
            conditions.Add(
                $"({Order}) > (@hash, @typehash, @n0, @n1, @service, @state, @extension, @noextension, @place)");
            command.Parameters.AddWithValue("hash", row.Key.Hash);
            command.Parameters.AddWithValue("typehash", row.StateHash);
            command.Parameters.AddWithValue("n0", row.Key.N0);
            command.Parameters.AddWithValue("n1", row.Key.N1);
            command.Parameters.AddWithValue("service", row.ServiceId);
            command.Parameters.AddWithValue("state", row.State);
            command.Parameters.AddWithValue("extension", row.Key.Extension ?? "");
            command.Parameters.AddWithValue("noextension", row.Key.Extension is null);
            command.Parameters.AddWithValue("place", NpgsqlDbType.Tid, place);
        }

        command.CommandText =
            $"""
            SELECT grainidn0, grainidn1, grainidextensionstring, grainidhash, graintypehash, serviceid, graintypestring,
                   ctid, payloadbinary, {otherColumn}, modifiedon
              FROM orleansstorage
             WHERE {string.Join(" AND ", conditions)}
             ORDER BY {Order}
             LIMIT {PageRows}
            """;
        return command;
    }
}
