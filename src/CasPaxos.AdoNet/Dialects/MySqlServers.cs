using System.Globalization;

namespace CasPaxos.AdoNet;

/// <summary>Sets up the sessions of MariaDB and MySQL, and examines their servers.</summary>
internal static class MySqlServers
{
    /// <summary>
    /// Shows a restart. The function begins with the second of the server's start times 2^24, and adds one with each
    /// call. So this number rises by one in a million calls, and by 16 for each second between two starts.
    /// </summary>
    public const string Run = "UUID_SHORT() >> 20";

    /// <summary>Less than a provider waits for a silent quorum, so that it learns of the lock and waits on.</summary>
    public const int LockSeconds = 3;

    /// <summary>A standby and its primary have different ids, or they could not replicate.</summary>
    private const string Hash =
        "CRC32(CONCAT_WS(' ', @@GLOBAL.server_id, @@hostname, @@port, DATABASE(), @@read_only, @@sql_mode, " +
        "@@innodb_flush_log_at_trx_commit, @@log_bin AND @@sync_binlog <> 1))";

    private const string Mode = "STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION";

    /// <summary>A record has up to 1 MiB by default, and the driver may send two bytes for each.</summary>
    private const int PacketBytesMin = 4 * 1024 * 1024;

    /// <summary>The server's defaults must not matter. A product that lacks a variable does not get it.</summary>
    private static readonly Dictionary<string, string> Session = new()
    {
        ["sql_mode"] = $"'{Mode}'", // A write relies on the error for a null.
        ["autocommit"] = "1",
        ["completion_type"] = "0",
        ["tx_isolation"] = "'REPEATABLE-READ'",
        ["transaction_isolation"] = "'REPEATABLE-READ'",
        ["innodb_lock_wait_timeout"] = $"{LockSeconds}",
        ["lock_wait_timeout"] = $"{LockSeconds}",
        ["max_statement_time"] = "0",
        ["max_execution_time"] = "0",
        ["sql_select_limit"] = "18446744073709551615",
        ["sql_safe_updates"] = "0",
        ["sql_big_selects"] = "1",
        ["information_schema_stats_expiry"] = "0",
        ["query_cache_type"] = "0",

        // These end the snapshot of a backup whose process is frozen.
        ["wait_timeout"] = "660",
        ["idle_transaction_timeout"] = "0",
        ["idle_readonly_transaction_timeout"] = "0",
    };

    private static readonly string[] Variables =
    [
        "innodb_flush_log_at_trx_commit", "log_bin", "sync_binlog", "innodb_flush_method", "wsrep_on", "read_only",
        "server_uuid", "server_id", "hostname", "port", "datadir", "aurora_version",
    ];

    /// <summary>Returns a condition that holds on this server, in a session that has kept our settings.</summary>
    public static string Recognise(ServerSignature server) => string.Create(
        CultureInfo.InvariantCulture,
        $"{Hash} = {server.Hash} AND ({Run}) BETWEEN {server.Run} AND {server.Run + 15} AND @@autocommit = 1 " +
        $"AND FIND_IN_SET('STRICT_ALL_TABLES', @@sql_mode)");

    /// <inheritdoc cref="SqlDialect.SetUpAsync"/>
    public static async Task<string> SetUpAsync(SqlConnectionUse connection)
    {
        var before = ToMap((await connection.QueryAsync(Show("SESSION VARIABLES", Session.Keys)))[0]);
        await connection.ExecuteAsync(Set(Session.Where(setting => before.ContainsKey(setting.Key))));

        // A driver that was told NoBackslashEscapes writes bytes differently, and the server must read them so.
        if ((await connection.QueryAsync("SELECT LENGTH(@two)", ("two", @"\\"u8.ToArray())))[0][0][0] != "2")
        {
            await connection.ExecuteAsync($"SET SESSION sql_mode = '{Mode},NO_BACKSLASH_ESCAPES'");
        }

        return Set(before.Select(static old => KeyValuePair.Create(
            old.Key, old.Value is [>= '0' and <= '9', ..] ? old.Value : $"'{old.Value}'")));
    }

    /// <inheritdoc cref="SqlDialect.ExamineAsync"/>
    public static async Task<SqlServerState> ExamineAsync(SqlConnectionUse connection)
    {
        // The signature comes before the settings, so a setting that changes in between fails the next check.
        var query = $"""
            SELECT UNIX_TIMESTAMP();
            {Show("GLOBAL STATUS", ["Uptime", "Innodb_redo_log_enabled"])};
            SELECT UNIX_TIMESTAMP(), DATABASE(), @@max_allowed_packet, {Hash}, {Run}, CONNECTION_ID();
            {Show("GLOBAL VARIABLES", Variables)};
            SELECT table_name, engine, UNIX_TIMESTAMP(create_time), table_rows FROM information_schema.tables
             WHERE table_schema = DATABASE() AND table_name IN ('caspaxos_head', 'caspaxos_mark', 'caspaxos_register')
             ORDER BY 1
            """;

        // The time of the start is exact only if the uptime and the clock were read within the same second.
        List<List<string[]>> results;
        do
        {
            results = await connection.QueryAsync(query);
        }
        while (results[0][0][0] != results[2][0][0]);

        var (server, session, tables) = (ToMap([.. results[1], .. results[3]]), results[2][0], results[4]);
        var started = ToNumber(session[0]) - ToNumber(server["Uptime"]);
        var lineage = server.TryGetValue("server_uuid", out var uuid)
            ? $"server_uuid {uuid}"
            : $"server_id {server["server_id"]}";
        var name = $"{server["hostname"]}:{server["port"]}, {server["datadir"]}, {lineage}";
        var created = string.Join(' ', tables.Select(static table => table[2]));
        return new(
            name, session[1], lineage, string.Create(CultureInfo.InvariantCulture, $"{name} {started} {created}"))
        {
            Signature = new(ToNumber(session[3]), ToNumber(session[4]))
            {
                HidesHistory = server.ContainsKey("aurora_version"),
            },
            IsWorking = "SELECT 1 FROM information_schema.processlist WHERE command <> 'Sleep' AND id = " + session[5],
            Unsuitable = FindUnsuitable(server, ToNumber(session[2]), tables),
            ReadOnly = server["read_only"] == "OFF" ? null
                : "the server is read-only, as a standby is. Connect to the primary. Only if this server is the " +
                    "primary now, SET GLOBAL read_only = OFF.",
            Caveat = FindCaveat(server),
            Tables = tables.Count,
            RowsEstimate = tables is [_, _, var registers] ? Math.Max(0, ToNumber(registers[3]) - 1) : 0,
            CommandBytesMax = (ToNumber(session[2]) / 2) - 4096,
        };
    }

    /// <summary>With replication, Bitnami's image draws three digits for the id each time that it starts.</summary>
    private static string? FindCaveat(Dictionary<string, string> server) =>
        server["datadir"].Contains("/bitnami/mariadb/", StringComparison.Ordinal) && server["log_bin"] == "ON"
        && server["server_id"] is { Length: <= 3 } id
            ? "Its server seems to be Bitnami's MariaDB with replication, which draws a new server_id at each start. " +
                "The replica must then rejoin, and two restarts at once end the quorum. Unless the id is fixed, add " +
                $"--server-id={id} to this server's MARIADB_EXTRA_FLAGS before it restarts."
            : null;

    private static string? FindUnsuitable(Dictionary<string, string> server, long packetBytes, List<string[]> tables)
    {
        const string Loses = "so a crash could lose acknowledged writes.";
        return server["innodb_flush_log_at_trx_commit"] is not "1" and var flush
                ? $"innodb_flush_log_at_trx_commit is {flush}, {Loses} Set it to 1."
            : server["log_bin"] == "ON" && server["sync_binlog"] is not "1" and var sync
                ? $"sync_binlog is {sync} with the binary log on, {Loses} Set it to 1."
            : server.GetValueOrDefault("innodb_flush_method") == "nosync"
                ? $"innodb_flush_method is nosync, {Loses} Remove the setting."
            : server.GetValueOrDefault("Innodb_redo_log_enabled") == "OFF"
                ? $"the redo log is disabled, {Loses} Run ALTER INSTANCE ENABLE INNODB REDO_LOG."
            : server.GetValueOrDefault("wsrep_on") == "ON"
                ? "the server is part of a Galera cluster, whose members do not share locks. Use a server of its own."
            : tables.Find(static table => table[1] != "InnoDB") is { } other
                ? $"the table {other[0]} has the engine {other[1]}, {Loses} It needs InnoDB."
            : packetBytes < PacketBytesMin
                ? $"max_allowed_packet is {packetBytes}, too small for a large record. Set it to 4M or more."
            : null;
    }

    private static string Show(string what, IEnumerable<string> names) =>
        $"SHOW {what} WHERE Variable_name IN ('{string.Join("', '", names)}')";

    private static string Set(IEnumerable<KeyValuePair<string, string>> settings) =>
        "SET " + string.Join(", ", settings.Select(static setting => $"SESSION {setting.Key} = {setting.Value}"));

    private static Dictionary<string, string> ToMap(IEnumerable<string[]> rows) =>
        rows.ToDictionary(static row => row[0], static row => row[1]);

    private static long ToNumber(string text) => text.Length == 0 ? 0 : long.Parse(text, CultureInfo.InvariantCulture);
}
