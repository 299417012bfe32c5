using System.Data;
using System.Data.Common;
using System.Globalization;

namespace CasPaxos.AdoNet;

/// <summary>
/// SQL Server. The project has never run these statements: a test only parses them, and the initialisation checks each
/// server with <see cref="Conformance"/>.
/// </summary>
/// <remarks>Each command has a parameter, so its SET statements end with it.</remarks>
internal sealed class SqlServerDialect : SqlDialect
{
    /// <summary>What a silo logs, and an initialisation prints, for such a replica.</summary>
    public const string NeverRun =
        "The project has never run its store on SQL Server. Try your own failures on it before you rely on it.";

    /// <summary>The error of <see cref="Check"/>.</summary>
    public const int OtherServer = 50002;

    private const int Conflict = 50001;

    /// <summary>Azure SQL Database has this edition. It shows neither a recovery fork nor tempdb.</summary>
    private const string IsAzure = "SELECT CASE CONVERT(INT, SERVERPROPERTY('EngineEdition')) WHEN 5 THEN 1 ELSE 0 END";

    /// <summary>Selects the statements that give the head and the registers their present rights, as XML.</summary>
    private const string Grants = """
        SELECT CONCAT(
                   CASE p.state WHEN 'D' THEN 'DENY ' ELSE 'GRANT ' END, p.permission_name COLLATE DATABASE_DEFAULT,
                   ' ON ', QUOTENAME(OBJECT_NAME(p.major_id)), ' TO ', QUOTENAME(USER_NAME(p.grantee_principal_id)),
                   CASE p.state WHEN 'W' THEN ' WITH GRANT OPTION; ' ELSE '; ' END)
          FROM sys.database_permissions p
         WHERE p.class = 1 AND p.minor_id = 0
           AND p.major_id IN (OBJECT_ID('caspaxos_head'), OBJECT_ID('caspaxos_register'))
           FOR XML PATH(''), TYPE
        """;

    private const string ReadCommitted = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED;";
    private const string Fail = "BEGIN ROLLBACK; THROW 50001, 'Another writer was faster.', 1; END;";
    private const string IsUnchanged = "id = 1 AND generation = @generation AND mark BETWEEN @mark AND @most";

    private SqlServerDialect()
    {
    }

    public static SqlServerDialect Instance { get; } = new();

    public override string Scheme => "sqlserver";

    public override string Product => "SQL Server";

    public override string AuthorityKeyword => "Server Certificate";

    public override IsolationLevel SnapshotLevel => IsolationLevel.Snapshot;

    public override bool ShowsCommitsEarly => false;

    /// <summary>The server looks for deadlocks every 5 s, and more often only after it has found one.</summary>
    public override TimeSpan LockTimeout => TimeSpan.FromSeconds(6);

    public override string CreateHead => $"""
        {Begin}
        INSERT INTO caspaxos_head (id, generation, mark, state) VALUES (1, @next, @mark, @state);
        INSERT INTO caspaxos_register (register_key, stamp, ballots) VALUES (@none, @mark, @none);
        COMMIT;
        """;

    public override string RaiseMark => $"""
        {Begin}
        UPDATE caspaxos_head SET mark = mark + 1 WHERE {IsUnchanged};
        IF @@ROWCOUNT <> 1 {Fail}
        UPDATE caspaxos_register SET stamp = stamp + 1 WHERE register_key = @none;
        IF @@ROWCOUNT <> 1 {Fail}
        COMMIT;
        """;

    public override string Hear =>
        MergeMark("@incarnation", "@opening", "@mark", "AND m.mark < @mark THEN UPDATE SET mark = @mark");

    public override string Flush => MergeMark("@none", "@none", "1", "THEN UPDATE SET mark = m.mark + 1");

    public override string ReadMembership => $"SET TRANSACTION ISOLATION LEVEL SNAPSHOT; {base.ReadMembership};";

    public override string Rollback => "IF @@TRANCOUNT > 0 ROLLBACK;";

    public override string TableNames => "SELECT name FROM sys.tables WHERE schema_id = SCHEMA_ID()";

    public override string Recall => $"{ReadCommitted} {base.Recall};";

    public override string Check(ServerSignature server) => $"""
        IF NOT EXISTS (SELECT 1 FROM sys.databases d WHERE d.name = DB_NAME()
                          AND {Hash(server.HidesHistory)} = {Number(server.Hash)})
            THROW 50002, 'The server or its settings have changed.', 1;
        SELECT 0
        """;

    /// <remarks>A plan that scans would lock every row, so the hint demands a seek for each key.</remarks>
    public override string Write(int rows) => $"""
        {Begin}
        IF NOT EXISTS (SELECT 1 FROM caspaxos_head WITH (REPEATABLEREAD)
                        WHERE id = 1 AND generation = @generation AND mark >= @mark) {Fail}
        MERGE caspaxos_register WITH (HOLDLOCK, FORCESEEK) AS r
        USING (VALUES {Each(rows, ",", static i => $"(@k{i},@s{i},@b{i},@r{i})")})
           AS v (register_key, stamp, ballots, record) ON r.register_key = v.register_key
         WHEN MATCHED AND r.stamp + 1 = v.stamp THEN
              UPDATE SET stamp = v.stamp, ballots = v.ballots, record = COALESCE(v.record, r.record)
         WHEN NOT MATCHED AND v.stamp = 1 THEN
              INSERT (register_key, stamp, ballots, record) VALUES (v.register_key, v.stamp, v.ballots, v.record);
        IF @@ROWCOUNT <> {Number(rows)} {Fail}
        COMMIT;
        """;

    public override string ReplaceHead(int erased) => $"""
        {Begin}
        UPDATE caspaxos_head SET generation = @next, state = @state WHERE {IsUnchanged};
        IF @@ROWCOUNT <> 1 {Fail}
        {(erased == 0 ? "" : Delete(erased))}
        COMMIT;
        """;

    /// <remarks>
    /// Rights on a table follow it to its new name. So the same transaction creates the new tables, and grants the
    /// rights again. The procedure reports a failure without ending the transaction, unless it is caught.
    /// </remarks>
    public override string Rename(string prefix) => $"""
        BEGIN TRY
            BEGIN TRANSACTION;
            DECLARE @grants NVARCHAR(MAX) = ({Grants}).value('.', 'NVARCHAR(MAX)');
            EXEC sys.sp_rename 'caspaxos_head', '{prefix}_head';
            EXEC sys.sp_rename 'caspaxos_register', '{prefix}_register';
            EXEC ('{Schema.Replace("'", "''", StringComparison.Ordinal)}');
            IF @grants IS NOT NULL EXEC (@grants);
            COMMIT;
        END TRY
        BEGIN CATCH
            {Rollback}
            THROW;
        END CATCH
        """;

    /// <summary>Each command checks its own counts, and fails with a conflict.</summary>
    public override bool IsApplied(int rowsAffected, int rowsMeant) => true;

    // A deadlock, or a duplicate key.
    public override bool IsConflict(int error) => error is Conflict or 1205 or 2601 or 2627;

    // There is no room for a page, for an object, or in the transaction log.
    public override bool IsFull(int error) => error is 1101 or 1105 or 9002;

    public override bool IsLockTimeout(int error) => error is 1222;

    public override bool IsCrowded(int error) => error is 17809;

    // A table or a right is missing, the file is full, a lock has timed out, or the database is read-only.
    public override bool IsRolledBack(int error) => error is 208 or 229 or 1105 or 1222 or 3906;

    // The login has failed, or cannot open the database.
    public override bool IsRefusal(int error) => error is 229 or 4060 or 18456;

    /// <summary>SQL Server takes <c>a</c> and <c>a\0</c> for equal. No byte of UTF-8 is 255.</summary>
    public override byte[] ToStored(byte[] key) => Array.ConvertAll(key, static one => (byte)(one + 1));

    public override byte[] FromStored(byte[] key) => Array.ConvertAll(key, static one => (byte)(one - 1));

    /// <summary>The server makes a plan for each combination of sizes, so only a few are used.</summary>
    public override void Fit(DbParameter parameter, int bytes) =>
        parameter.Size = parameter.ParameterName[1] == 'r' || bytes > 8000 ? -1 : 8000;

    public override string Locate(DbConnectionStringBuilder settings)
    {
        var (server, database) = (TextOf(settings, "Data Source"), TextOf(settings, "Initial Catalog"));
        return server.Length == 0 || database.Length == 0
            ? throw new ArgumentException("must name a Server and a Database.")
            : $"{server}/{database}";
    }

    /// <summary>A connection that the driver repairs could lead to a restarted server or a standby (rule 5).</summary>
    public override void Secure(DbConnectionStringBuilder settings, bool isBorrowed)
    {
        const string Retries = "ConnectRetryCount";
        if (isBorrowed && TextOf(settings, Retries) != "0")
        {
            throw new ArgumentException($"must set {Retries}=0, so that a replica notices a restart of its server.");
        }

        settings[Retries] = 0;
    }

    public override bool TryPoint(DbConnectionStringBuilder settings, string location)
    {
        if (location.Split('/', 2) is not [{ Length: > 0 } server, { Length: > 0 } database])
        {
            return false;
        }

        (settings["Data Source"], settings["Initial Catalog"]) = (server, database);
        return true;
    }

    /// <summary>Only the transaction of a snapshot changes the session, and a pool does not undo that.</summary>
    public override Task<string> SetUpAsync(SqlConnectionUse connection) => Task.FromResult(ReadCommitted);

    public override async Task<SqlServerState> ExamineAsync(SqlConnectionUse connection)
    {
        var isAzure = (await connection.QueryAsync(IsAzure))[0][0][0] == "1";
        return ToState((await connection.QueryAsync(Facts(isAzure)))[0][0], isAzure);
    }

    private string Begin => $"SET XACT_ABORT ON; SET LOCK_TIMEOUT {Number((long)LockTimeout.TotalMilliseconds)}; " +
        $"{ReadCommitted} BEGIN TRANSACTION;";

    /// <summary>Selects one row of facts about the server and the database.</summary>
    public static string Facts(bool isAzure) => $"""
        SELECT CONVERT(NVARCHAR(256), SERVERPROPERTY('ServerName')), d.name, {Fork(isAzure)}, {Started(isAzure)},
               d.delayed_durability_desc, d.snapshot_isolation_state_desc,
               CONVERT(VARCHAR(16), DATABASEPROPERTYEX(d.name, 'Updateability')),
               (SELECT SUM(rows) FROM sys.partitions WHERE object_id = OBJECT_ID('caspaxos_register') AND index_id = 1),
               OBJECT_ID('caspaxos_head'), OBJECT_ID('caspaxos_mark'), OBJECT_ID('caspaxos_register'), {Hash(isAzure)}
          FROM sys.databases d WHERE d.name = DB_NAME()
        """;

    /// <summary>Interprets the row of <see cref="Facts"/>.</summary>
    public static SqlServerState ToState(string[] facts, bool isAzure = false)
    {
        var alter = $"ALTER DATABASE [{facts[1].Replace("]", "]]", StringComparison.Ordinal)}] SET";

        // In a container, the server's name is only the first 15 characters of the host's, which others may share.
        var name = $"{facts[0]}, started at {facts[3]}";
        return new(
            name, facts[1], $"recovery fork {facts[2]}", string.Join(' ', [facts[0], facts[3], .. facts[8..11]]))
        {
            Signature = new(long.Parse(facts[11], CultureInfo.InvariantCulture), Run: 0) { HidesHistory = isAzure },
            Unsuitable = facts[4] == "FORCED"
                ? $"delayed durability is forced, so a crash could lose acknowledged writes. Run {alter} " +
                    "DELAYED_DURABILITY = DISABLED."
                : facts[5] != "ON" ? $"reads and backups need snapshots. Run {alter} ALLOW_SNAPSHOT_ISOLATION ON."
                : facts[2] == "" || facts[3] == ""
                    ? "the login cannot see when the server started, or whether the database was restored. Run GRANT " +
                        "VIEW ANY DATABASE TO the login."
                : null,
            ReadOnly = facts[6] == "READ_WRITE" ? null : "the database is read-only. Connect to the primary.",
            Tables = facts[8..11].Count(static id => id.Length > 0),
            RowsEstimate = long.TryParse(facts[7], CultureInfo.InvariantCulture, out var rows)
                ? Math.Max(0, rows - 1)
                : 0,
        };
    }

    protected override string Select(string columns, string condition, int? limit) =>
        $"SET TRANSACTION ISOLATION LEVEL SNAPSHOT; SELECT {(limit is { } most ? $"TOP ({Number(most)}) " : "")}" +
        $"{columns} FROM caspaxos_head h CROSS JOIN caspaxos_register r WHERE h.id = 1 AND {condition}" +
        (limit is null ? ";" : " ORDER BY r.register_key;");

    /// <summary>Changes with a restore. The name <c>d</c> is the row of the database, here and below.</summary>
    private static string Fork(bool isAzure) => isAzure
        ? "CONVERT(VARCHAR(33), d.create_date, 126)"
        : """
          (SELECT CONVERT(VARCHAR(36), recovery_fork_guid) FROM sys.database_recovery_status
            WHERE database_id = d.database_id)
          """;

    /// <summary>The server creates tempdb at each start. Reading its date needs fewer rights.</summary>
    private static string Started(bool isAzure) => isAzure
        ? "(SELECT CONVERT(VARCHAR(33), sqlserver_start_time, 126) FROM sys.dm_os_sys_info)"
        : "(SELECT CONVERT(VARCHAR(33), create_date, 126) FROM sys.databases WHERE name = 'tempdb')";

    private static string Hash(bool isAzure) => $"""
        CONVERT(INT, SUBSTRING(HASHBYTES('SHA2_256', CONCAT(
            CONVERT(NVARCHAR(256), SERVERPROPERTY('ServerName')), ' ', d.database_id, ' ', d.delayed_durability, ' ',
            CONVERT(VARCHAR(16), DATABASEPROPERTYEX(d.name, 'Updateability')), ' ',
            {Fork(isAzure)}, {Started(isAzure)})), 1, 4))
        """;

    private static string Delete(int rows) => $"""
        DELETE r FROM caspaxos_register r WITH (FORCESEEK)
          JOIN (VALUES {Each(rows, ",", static i => $"(@k{i},@s{i})")}) AS v (register_key, stamp)
            ON r.register_key = v.register_key AND r.stamp = v.stamp;
        IF @@ROWCOUNT <> {Number(rows)} {Fail}
        """;

    private string MergeMark(string incarnation, string opening, string mark, string whenMatched) => $"""
        {Begin}
        MERGE caspaxos_mark WITH (HOLDLOCK) AS m
        USING (VALUES ({incarnation}, {opening})) AS v (incarnation, opening)
           ON m.incarnation = v.incarnation AND m.opening = v.opening
         WHEN MATCHED {whenMatched}
         WHEN NOT MATCHED THEN INSERT (incarnation, opening, mark) VALUES (v.incarnation, v.opening, {mark});
        COMMIT;
        """;
}
