using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Following;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Following;
using Npgsql;

namespace CasPaxos.Orleans.Mirroring;

/// <summary>What a mirror copies.</summary>
/// <param name="Service">The service id.</param>
/// <param name="KeyPrefixes">The key prefixes of its grain storages.</param>
/// <param name="AnySerializer">True if the application will read binary states too.</param>
internal sealed record MirrorSettings(string Service, IReadOnlyList<string> KeyPrefixes, bool AnySerializer)
{
    /// <summary>By a grain type, a slash and the name of a state: the name that it gets in Orleans' table.</summary>
    public IReadOnlyDictionary<string, string> StateNames { get; init; } = new Dictionary<string, string>();

    public string NameInTable(string type, string state) => StateNames.GetValueOrDefault($"{type}/{state}", state);
}

/// <summary>Orleans' own tables in PostgreSQL. It changes only rows that it has written (rule Q12).</summary>
internal sealed class MirrorTarget(NpgsqlDataSource database, IRegisterClient registers, MirrorSettings settings)
    : SqlTarget
{
    private readonly string _name = $"mirror/{settings.Service}";
    private NpgsqlConnection? _connection;
    private List<MirroredTable> _tables = [];

    public override IReadOnlyList<string> Prefixes { get; } =
    [
        .. settings.KeyPrefixes.Distinct().Order(StringComparer.Ordinal)
            .Select(prefix => GrainStateKey.PrefixOf(prefix, settings.Service)),
        new ReminderKeys(settings.Service).Prefix,
    ];

    public override bool Covers(RegisterKey key) =>
        Prefixes.Any(prefix => key.Text.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Checks that the service has just the rows of the ledger, and counts them.</summary>
    /// <returns>All rows, and the states with a version above the first.</returns>
    /// <exception cref="AdminException">Another writer has added, changed or deleted some.</exception>
    public async Task<(long Rows, long Versioned)> AuditAsync(CancellationToken stop)
    {
        // One statement sees one moment, also while another mirror writes. Each write of Orleans raises a version.
        var (isEqual, rows, versioned) = (await UseAsync(
            ledger => ledger.Sql.QueryAsync(
                $"""
                SELECT (a.count, a.sum) IS NOT DISTINCT FROM (b.count, b.sum), a.count, b.versioned
                FROM (SELECT count(*), sum(version) FROM ({SelectRows()}) t) a,
                     (SELECT count(*), sum(position), count(*) FILTER (WHERE number > 1) versioned
                      FROM {SqlLedger.Keys} WHERE follower = @p1 AND place IS NOT NULL) b
                """,
                [settings.Service, _name],
                static row => (row.GetBoolean(0), row.GetInt64(1), row.GetInt64(2)),
                stop),
            stop))[0];
        return isEqual ? (rows, versioned) : throw ForeignRows();
    }

    protected override async Task<SqlLedger> ConnectAsync(CancellationToken stop)
    {
        _connection = await Detached.Start(() => database.OpenConnectionAsync(stop).AsTask());
        var sql = new SqlSession(_connection);
        MirroredTable[] known = [MirroredTable.States, MirroredTable.Reminders];
        string[] names = [SqlLedger.Keys, .. known.Select(static table => table.Name)];
        var found = await sql.QueryAsync(
            "SELECT n FROM unnest(@p0) n WHERE to_regclass(n) IS NOT NULL", [names], row => row.GetString(0), stop);
        _tables = [.. known.Where(table => found.Contains(table.Name))];
        if (!_tables.Contains(MirroredTable.States))
        {
            throw AdminException.Refuse(
                $"The database '{_connection.Database}' has no table OrleansStorage. Run Orleans' scripts " +
                "PostgreSQL-Main.sql, PostgreSQL-Persistence.sql and PostgreSQL-Reminders.sql first.");
        }

        if (!found.Contains(SqlLedger.Keys))
        {
            if (await sql.QueryAsync($"{SelectRows()} LIMIT 1", [settings.Service], static _ => 0, stop) is not [])
            {
                throw ForeignRows();
            }

            await sql.ExecuteAsync(SqlLedger.PostgresTables, [], stop);
        }

        return new(sql, _name);
    }

    protected override ValueTask DisconnectAsync() => _connection?.DisposeAsync() ?? default;

    protected override async Task<List<LedgerEntry?>> WriteAsync(
        KeyChange[] changes, long build, CancellationToken stop)
    {
        await DeleteAsync(changes, stop);
        var (entries, bytes) = (new List<LedgerEntry?>(), 0L);
        var rows = new List<(MirroredTable Table, MirroredRow Row, long Version)>();
        foreach (var (key, current, before) in changes)
        {
            var entry = current!.Value.Exists ? new LedgerEntry(current.Value.ETag, build) : null;
            if (entry is not null && await ToRowAsync(key, current.Value, stop) is { } row)
            {
                var version = (before?.Position ?? 0) + 1;
                entry = entry with { Place = row.Place, Position = version, Number = row.StateVersion };
                rows.Add((TableOf(key), row, version));
                bytes += (row.Values[0] as byte[])?.Length ?? 0;
            }

            entries.Add(entry);
            if (bytes >= ScanRequest.ValueBytesMax || entries.Count == changes.Length)
            {
                await InsertAsync(rows, stop);
                (rows, bytes) = ([], 0);
            }
        }

        return entries;
    }

    private static MirroredTable TableOf(RegisterKey key) =>
        StoredKinds.Reminders.Has(key.Text)
            ? MirroredTable.Reminders
            : MirroredTable.States;

    private string SelectRows() => string.Join(
        " UNION ALL ", _tables.Select(static table => $"SELECT version FROM {table.Name} WHERE serviceid = @p0"));

    private async Task DeleteAsync(KeyChange[] changes, CancellationToken stop)
    {
        foreach (var table in changes.Where(one => one.Before?.Place is not null).GroupBy(
            static one => TableOf(one.Key),
            static one => (new MirroredRow(one.Before!.Place!, []), one.Before.Position)))
        {
            if (!await table.Key.TryDeleteAsync(Sql, settings.Service, [.. table], stop))
            {
                throw ForeignRows();
            }
        }
    }

    private async Task InsertAsync(
        List<(MirroredTable Table, MirroredRow Row, long Version)> rows, CancellationToken stop)
    {
        foreach (var table in rows.GroupBy(static one => one.Table, static one => (one.Row, one.Version)))
        {
            if (!await table.Key.TryInsertAsync(Sql, settings.Service, [.. table], stop))
            {
                throw new KeyFailedException(
                    "Another state or another writer has its row. Orleans' table ignores the grain type, and " +
                    "confuses keys such as ada and ADA. --state-name keeps the states of two types apart.");
            }
        }
    }

    private async Task<MirroredRow?> ToRowAsync(RegisterKey key, Snapshot stored, CancellationToken stop)
    {
        if (TableOf(key) == MirroredTable.States)
        {
            return await FollowedStates.OpenAsync(registers, key, stored, stop) is var (name, record)
                ? MirroredRow.OfState(
                    name with { State = settings.NameInTable($"{name.Grain.Type}", name.State) },
                    record,
                    settings.AnySerializer)
                : null;
        }

        return stored.Payload.IsEmpty ? null // A move leaves this marker for a removed reminder.
            : _tables.Contains(MirroredTable.Reminders) ? MirroredRow.OfReminder(key, stored.Payload)
            : throw new KeyFailedException("OrleansRemindersTable is missing. Create it, and restart the mirror.");
    }

    private AdminException ForeignRows() => new(
        AdminFailure.Refused,
        $"Refused: another writer has added, changed or deleted rows of the service '{settings.Service}'. They were " +
        "left as they are. Mirror into a new database. Or, if nothing needs them, delete the service's rows from " +
        $"Orleans' tables, and any rows of '{_name}' from {SqlLedger.Keys} and {SqlLedger.Heads}.");
}
