using System.Data;
using System.Data.Common;
using System.Text.RegularExpressions;

namespace CasPaxos.AdoNet;

/// <summary>MariaDB and MySQL, with InnoDB.</summary>
internal sealed partial class MySqlDialect : SqlDialect
{
    /// <summary>The error of <see cref="Check"/>: a number is out of range.</summary>
    public const int OtherServer = 1690;

    private const int NullNotAllowed = 1048;
    private const int DuplicateKey = 1062;
    private const int Deadlock = 1213;
    private const int RecordChanged = 1020;

    private const string IsUnchanged = "h.id = 1 AND h.generation = @generation AND h.mark BETWEEN @mark AND @most";

    /// <summary>Options of Oracle's driver that turn bytes into text, or split a command.</summary>
    private static readonly string[] UnwantedOptions =
        ["TreatBlobsAsUTF8", "RespectBinaryFlags", "FunctionsReturnString", "AllowBatch"];

    private MySqlDialect()
    {
    }

    public static MySqlDialect Instance { get; } = new();

    public override string Scheme => "mysql";

    public override string Product => "MariaDB or MySQL";

    public override string AuthorityKeyword => "SslCa";

    public override IsolationLevel SnapshotLevel => IsolationLevel.RepeatableRead;

    /// <summary>InnoDB releases the locks of a transaction before it syncs its log.</summary>
    public override bool ShowsCommitsEarly => true;

    public override TimeSpan LockTimeout => TimeSpan.FromSeconds(MySqlServers.LockSeconds);

    public override string CreateHead => """
        START TRANSACTION;
        INSERT INTO caspaxos_head (id, generation, mark, state) VALUES (1, @next, @mark, @state);
        INSERT INTO caspaxos_register (register_key, stamp, ballots) VALUES (@none, @mark, @none);
        COMMIT
        """;

    public override string RaiseMark => $"""
        UPDATE caspaxos_head h STRAIGHT_JOIN caspaxos_register r ON r.register_key = @none
           SET h.mark = h.mark + 1, r.stamp = r.stamp + 1
         WHERE {IsUnchanged}
        """;

    public override string Hear => """
        INSERT INTO caspaxos_mark (incarnation, opening, mark) VALUES (@incarnation, @opening, @mark)
        ON DUPLICATE KEY UPDATE mark = GREATEST(mark, @mark)
        """;

    public override string Flush => """
        INSERT INTO caspaxos_mark (incarnation, opening, mark) VALUES (@none, @none, 1)
        ON DUPLICATE KEY UPDATE mark = mark + 1
        """;

    public override string Rollback => "ROLLBACK";

    public override string TableNames =>
        "SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE()";

    /// <remarks>
    /// Only a stored program can raise an error of its own, so a sum overflows instead. Otherwise the sum is the value
    /// that the setting has anyway. It is not selected, because Oracle's driver hangs after an error in place of a row.
    /// </remarks>
    public override string Check(ServerSignature server) =>
        $"SELECT {MySqlServers.Run}; " +
        $"SET SESSION sql_select_limit = ~0 + (({MySqlServers.Recognise(server)}) IS NOT TRUE)";

    /// <remarks>
    /// One statement, which commits by itself. If a condition does not hold, a stamp becomes null, and the server rolls
    /// the statement back. The first row takes a shared lock on the head, so writers share a sync of the log.
    /// </remarks>
    public override string Write(int rows)
    {
        const string Guarded = "(SELECT @s0 FROM caspaxos_head WHERE id = 1 AND generation = @generation AND " +
            "mark >= @mark LOCK IN SHARE MODE)";
        return "INSERT INTO caspaxos_register (register_key, stamp, ballots, record) VALUES " +
            Each(rows, ",", i => $"(@k{i},{(i == "0" ? Guarded : $"@s{i}")},@b{i},@r{i})") +
            " ON DUPLICATE KEY UPDATE stamp = IF(stamp + 1 = VALUES(stamp), stamp + 1, NULL), " +
            "ballots = VALUES(ballots), record = COALESCE(VALUES(record), record)";
    }

    public override string ReplaceHead(int erased)
    {
        const string Update = $"UPDATE caspaxos_head h SET h.generation = @next, h.state = @state WHERE {IsUnchanged}";
        return erased == 0 ? Update : $"""
            START TRANSACTION;
            {Update};
            DELETE r FROM caspaxos_head h STRAIGHT_JOIN caspaxos_register r FORCE INDEX (PRIMARY)
             WHERE h.id = 1 AND h.generation = @next
               AND ({Each(erased, " OR ", static i => $"(r.register_key = @k{i} AND r.stamp = @s{i})")});
            COMMIT
            """;
    }

    public override string Rename(string prefix) =>
        $"RENAME TABLE caspaxos_head TO {prefix}_head, caspaxos_register TO {prefix}_register";

    public override bool IsApplied(int rowsAffected, int rowsMeant) => rowsAffected == rowsMeant;

    public override bool IsConflict(int error) => error is NullNotAllowed or DuplicateKey or Deadlock or RecordChanged;

    // The disk is full, a table is full, or MySQL has not waited for room.
    public override bool IsFull(int error) => error is 1021 or 1114 or 3675;

    public override bool IsLockTimeout(int error) => error is 1205;

    // The limit of the server, that for all logins, and that of this login.
    public override bool IsCrowded(int error) => error is 1040 or 1203 or 1226;

    // The table is full or missing, a right is missing, a lock has timed out, or the server is read-only.
    public override bool IsRolledBack(int error) => error is 1114 or 1146 or 1142 or 1205 or 1290;

    // The login has no access, or the database does not exist. Then: its password has expired, it needs TLS, or the
    // account or its host is locked.
    public override bool IsRefusal(int error) => error is 1044 or 1045 or 1049 or 1130 or 1142 or 1698
        or 1820 or 1862 or 3159 or 1129 or 3118 or 3955 or 4150 or 4151;

    public override string Locate(DbConnectionStringBuilder settings)
    {
        var (server, database) = (TextOf(settings, "Server"), TextOf(settings, "Database"));
        var port = TextOf(settings, "Port") is { Length: > 0 } given ? given : "3306";
        return server.Length == 0 || server.Contains(',', StringComparison.Ordinal)
            ? throw new ArgumentException("must name exactly one Server. Another server lacks the replica's promises.")
            : database.Length == 0 ? throw new ArgumentException("must name a Database for the replica's tables.")
            : $"{server}:{port}/{database}";
    }

    public override void Secure(DbConnectionStringBuilder settings, bool isBorrowed) =>
        Array.ForEach(UnwantedOptions, keyword => settings.Remove(keyword));

    public override bool TryPoint(DbConnectionStringBuilder settings, string location)
    {
        var parts = Location().Match(location);
        foreach (var keyword in parts.Success ? ["Server", "Port", "Database"] : Array.Empty<string>())
        {
            settings[keyword] = parts.Groups[keyword].Value;
        }

        return parts.Success;
    }

    public override Task<string> SetUpAsync(SqlConnectionUse connection) => MySqlServers.SetUpAsync(connection);

    public override Task<SqlServerState> ExamineAsync(SqlConnectionUse connection) =>
        MySqlServers.ExamineAsync(connection);

    protected override string Select(string columns, string condition, int? limit) =>
        $"SELECT {columns} FROM caspaxos_head h STRAIGHT_JOIN caspaxos_register r FORCE INDEX (PRIMARY) " +
        $"WHERE h.id = 1 AND {condition}" + (limit is { } most ? $" ORDER BY r.register_key LIMIT {Number(most)}" : "");

    // The server may be an IPv6 address, or the path of a socket.
    [GeneratedRegex("^(?<Server>.+?):(?<Port>[0-9]{1,5})/(?<Database>.+)$", RegexOptions.CultureInvariant)]
    private static partial Regex Location();
}
