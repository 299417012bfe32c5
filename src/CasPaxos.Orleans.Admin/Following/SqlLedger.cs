using System.Collections.Immutable;
using System.Data.Common;
using System.Globalization;
using CasPaxos.Following;
using CasPaxos.Registers.Following;

namespace CasPaxos.Orleans.Following;

/// <summary>
/// The rows of one target in our two tables. Keys are bytes, so that every database sorts them alike.
/// </summary>
/// <param name="sql">The connection.</param>
/// <param name="name">The name of the target.</param>
/// <param name="schema">The quoted schema of the tables and a dot, or nothing.</param>
internal sealed class SqlLedger(SqlSession sql, string name, string schema = "")
{
    public const string Heads = "caspaxos_followers";
    public const string Keys = "caspaxos_keys";

    /// <summary>For a mirror. Views and projections get the same tables from their model.</summary>
    public const string PostgresTables = $"""
        CREATE TABLE IF NOT EXISTS {Heads} (
            name text PRIMARY KEY, cluster text NOT NULL, service text NOT NULL, version integer NOT NULL,
            shape text NOT NULL, stamp bigint NOT NULL, build bigint NOT NULL, state text NOT NULL,
            layout bigint NOT NULL, positions text NOT NULL, failed bigint NOT NULL);
        CREATE TABLE IF NOT EXISTS {Keys} (
            follower text, key bytea, etag text NOT NULL, build bigint NOT NULL, failure text, place text,
            position bigint NOT NULL, number integer NOT NULL, PRIMARY KEY (follower, key));
        CREATE INDEX IF NOT EXISTS {Keys}_failed ON {Keys} (follower, key, failure) WHERE failure IS NOT NULL;
        """;

    private const string HeadColumns = "cluster, service, version, shape, stamp, build, state, layout, positions";
    private const string HeadValues = "@p1, @p2, @p3, @p4, @p5, @p6, @p7, @p8, @p9";
    private const string EntryColumns = "key, etag, build, failure, place, position, number";
    private const string EntryValues = "@p1, @p2, @p3, @p4, @p5, @p6, @p7";

    public SqlSession Sql => sql;

    public string Schema => schema;

    public async Task<TargetHead?> ReadHeadAsync(CancellationToken stop) => (await sql.QueryAsync(
        $"SELECT {HeadColumns}, failed FROM {schema}{Heads} WHERE name = @p0", [name], ToHead, stop)).SingleOrDefault();

    /// <summary>
    /// Locks the head until the transaction ends. Returns its failed keys; null if its stamp differs.
    /// </summary>
    public async Task<long?> TrySwapHeadAsync(long? stamp, TargetHead head, CancellationToken stop)
    {
        var (cluster, service, version, shape) = head.Definition;
        var positions = head.Positions.ByStore
            .Select(static one => FormattableString.Invariant($"{one.Key}={one.Value}"));
        var statement = stamp is null
            ? $"""
              INSERT INTO {schema}{Heads} (name, {HeadColumns}, failed)
              SELECT @p0, {HeadValues}, count(*) FROM {schema}{Keys} WHERE follower = @p0 AND failure IS NOT NULL
              ON CONFLICT DO NOTHING
              """
            : $"UPDATE {schema}{Heads} SET ({HeadColumns}) = ({HeadValues}) WHERE name = @p0 AND stamp = @p10";
        object?[] values =
        [
            name, $"{cluster}", service, version, shape, head.Stamp, head.Build, $"{head.State}", head.Positions.Layout,
            string.Join(' ', positions), stamp,
        ];
        return await sql.QueryAsync($"{statement} RETURNING failed", values, static row => row.GetInt64(0), stop)
            is [var failed] ? failed : null;
    }

    public async Task<IReadOnlyDictionary<RegisterKey, LedgerEntry>> ReadAsync(
        IEnumerable<RegisterKey> keys, CancellationToken stop) => (await sql.ForKeysAsync(
            $"SELECT {EntryColumns} FROM {schema}{Keys} WHERE follower = @p0 AND key",
            [name],
            [.. keys.Select(static key => key.ToUtf8())],
            static row => (ToKey(row), ToEntry(row)),
            stop)).ToDictionary();

    public async Task<IReadOnlyList<RegisterKey>> ListAsync(
        RegisterKey? after, int limit, bool onlyFailed, CancellationToken stop) => await sql.QueryAsync(
            $"SELECT key FROM {schema}{Keys} WHERE follower = @p0 AND key > @p1 " +
            $"{(onlyFailed ? "AND failure IS NOT NULL" : "")} ORDER BY key LIMIT @p2",
            [name, after?.ToUtf8() ?? [], limit],
            ToKey,
            stop);

    /// <summary>
    /// Stores an entry for each change, or removes it. Returns by how many the failed keys have risen.
    /// </summary>
    public async Task<int> WriteAsync(
        IReadOnlyList<KeyChange> changes, IReadOnlyList<LedgerEntry?> entries, CancellationToken stop)
    {
        var all = changes.Zip(entries, static (change, entry) => (Key: change.Key.ToUtf8(), Entry: entry)).ToList();
        await sql.ForKeysAsync(
            $"DELETE FROM {schema}{Keys} WHERE follower = @p0 AND key",
            [name],
            [.. all.Where(static one => one.Entry is null).Select(static one => one.Key)],
            static _ => 0,
            stop);
        await UpsertAsync(
            [.. all.Where(static one => one.Entry is not null).Select(one => (one.Key, one.Entry!))], stop);
        var risen = entries.Count(static entry => entry?.Failure is not null)
            - changes.Count(static change => change.Before?.Failure is not null);
        if (risen != 0)
        {
            await sql.ExecuteAsync(
                $"UPDATE {schema}{Heads} SET failed = failed + @p1 WHERE name = @p0", [name, risen], stop);
        }

        return risen;
    }

    private static RegisterKey ToKey(DbDataReader row) => RegisterKey.FromUtf8((byte[])row[0]);

    private static LedgerEntry ToEntry(DbDataReader row) =>
        new(ETag.TryParse(row.GetString(1), out var etag) ? etag : new(Guid.Empty, -1), row.GetInt64(2))
        {
            Failure = row[3] as string,
            Place = row[4] as string,
            Position = row.GetInt64(5),
            Number = row.GetInt32(6),
        };

    private static TargetHead ToHead(DbDataReader row)
    {
        var positions = row.GetString(8).Split([' ', '='], StringSplitOptions.RemoveEmptyEntries).Chunk(2)
            .ToImmutableDictionary(one => Guid.Parse(one[0]), one => long.Parse(one[1], CultureInfo.InvariantCulture));
        var definition = new TargetDefinition(
            Guid.Parse(row.GetString(0)), row.GetString(1), row.GetInt32(2), row.GetString(3));
        return new(definition, row.GetInt64(4), row.GetInt64(5), new(row.GetInt64(7), positions))
        {
            State = Enum.Parse<TargetState>(row.GetString(6)),
            FailedKeys = row.GetInt64(9),
        };
    }

    private Task<List<int>> UpsertAsync((byte[] Key, LedgerEntry Entry)[] rows, CancellationToken stop)
    {
        Array[] columns =
        [
            Array.ConvertAll(rows, static row => row.Key),
            Array.ConvertAll(rows, static row => $"{row.Entry.ETag}"),
            Array.ConvertAll(rows, static row => row.Entry.Build),
            Array.ConvertAll(rows, static row => row.Entry.Failure),
            Array.ConvertAll(rows, static row => row.Entry.Place),
            Array.ConvertAll(rows, static row => row.Entry.Position),
            Array.ConvertAll(rows, static row => row.Entry.Number),
        ];
        return sql.RepeatAsync(
            $"""
            INSERT INTO {schema}{Keys} (follower, {EntryColumns})
            {(sql.IsPostgres ? $"SELECT @p0, * FROM unnest({EntryValues})" : $"VALUES (@p0, {EntryValues})")}
            ON CONFLICT (follower, key) DO UPDATE SET etag = excluded.etag, build = excluded.build,
                failure = excluded.failure, place = excluded.place, position = excluded.position,
                number = excluded.number
            """,
            sql.IsPostgres
                ? [[name, .. columns]]
                : rows.Select(object?[] (_, index) => [name, .. columns.Select(column => column.GetValue(index))]),
            static _ => 0,
            stop);
    }
}
