using System.Data.Common;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using static CasPaxos.AdoNet.MySqlErrors;

namespace CasPaxos.AdoNet;

/// <summary>
/// Tests the rights of a silo on MariaDB or MySQL, and those of the change log's triggers. These run as another
/// account, which a silo may not look up.
/// </summary>
internal static class MySqlRights
{
    /// <summary>It changes no row, and so runs no trigger.</summary>
    public const string UseOwn = """
        START TRANSACTION;
        INSERT INTO caspaxos_register SELECT * FROM caspaxos_register WHERE FALSE;
        UPDATE caspaxos_register SET stamp = stamp WHERE FALSE;
        DELETE FROM caspaxos_register WHERE FALSE;
        UPDATE caspaxos_head SET mark = mark WHERE FALSE;
        INSERT INTO caspaxos_mark SELECT * FROM caspaxos_mark WHERE FALSE;
        UPDATE caspaxos_mark SET mark = mark WHERE FALSE;
        ROLLBACK
        """;

    /// <summary>The same for the table of the log.</summary>
    public const string UseLog = """
        START TRANSACTION;
        INSERT INTO caspaxos_change SELECT * FROM caspaxos_change WHERE FALSE;
        UPDATE caspaxos_change SET ballot = ballot WHERE FALSE;
        DELETE FROM caspaxos_change WHERE FALSE;
        ROLLBACK
        """;

    /// <summary>No register has such a key, because it is no UTF-8. The ballot makes the trigger log the row.</summary>
    private const string Write = """
        START TRANSACTION;
        INSERT INTO caspaxos_register (register_key, stamp, ballots) VALUES (@key, 1, REPEAT(0x01, 64));
        UPDATE caspaxos_register SET stamp = 2 WHERE register_key = @key;
        ROLLBACK
        """;

    /// <summary>Its second result has the accounts that may write registers, and may not drop triggers.</summary>
    private const string FindHelpless = """
        SELECT @@log_bin AND NOT @@log_bin_trust_function_creators AND VERSION() LIKE '%MariaDB%';
        SELECT grantee
          FROM (SELECT grantee, privilege_type FROM information_schema.user_privileges
                UNION SELECT grantee, privilege_type FROM information_schema.schema_privileges
                       WHERE DATABASE() LIKE table_schema
                UNION SELECT grantee, privilege_type FROM information_schema.table_privileges
                       WHERE table_schema = DATABASE() AND table_name = 'caspaxos_register') AS granted
         GROUP BY grantee HAVING SUM(privilege_type = 'INSERT') > 0 AND SUM(privilege_type = 'TRIGGER') = 0
        """;

    /// <summary>Throws only if every write would fail. A full disk and a lock have findings of their own.</summary>
    public static async Task<bool> TestWriteAsync(ReplicaSession session)
    {
        try
        {
            await session.Sql.ExecuteAsync(Write, NewKey());
        }
        catch (DbException failure) when (AdoNetDriver.NumberOf(failure) is var error && (session.Dialect.IsFull(error)
            || session.Dialect.IsLockTimeout(error) || session.Dialect.IsConflict(error)))
        {
            await session.Sql.ExecuteAsync(session.Dialect.Rollback);
        }

        return true;
    }

    /// <summary>True if the silo or the triggers may not use a table, or do not find it.</summary>
    public static bool AreLacking(Exception? failure) =>
        AdoNetDriver.NumberOf(failure) is TableDenied or ColumnDenied or TableMissing or DefinerMissing;

    /// <summary>True if a write has lacked a right or a table of the triggers, and none of the silo.</summary>
    public static async Task<bool> AreTriggersCauseAsync(SqlConnectionUse sql, Exception failure) =>
        AdoNetDriver.NumberOf(failure) switch
        {
            DefinerMissing => await FailsWriteAsync(sql), // The triggers may have been made again meanwhile.
            TableMissing => await TryAsync(sql, UseLog) == TableMissing,
            _ => await TryAsync(sql, UseOwn) == 0,
        };

    public static async Task<bool> FailsWriteAsync(SqlConnectionUse sql) => await TryAsync(sql, Write, NewKey()) != 0;

    /// <summary>Says why a silo may be unable to drop triggers; null if nothing shows that.</summary>
    public static async Task<string?> FindObstacleAsync(SqlConnectionUse sql) =>
        await TryAsync(sql, "SELECT 1 FROM mysql.db LIMIT 0") != 0
            ? "This login cannot see their rights. Use that of an administrator, with SELECT on the schema mysql."
            : await sql.QueryAsync(FindHelpless) switch
            {
                [[["1"]], ..] => "With a binary log, MariaDB needs: SET GLOBAL log_bin_trust_function_creators = 1.",
                [_, [[var account], ..], ..] => $"If {account} is the login of a silo, give it the right TRIGGER.",
                _ => null,
            };

    /// <returns>The error for a right or a table that the statements lack; 0 if they have run.</returns>
    public static async Task<int> TryAsync(
        SqlConnectionUse sql, string statements, params (string Name, object? Value)[] parameters)
    {
        try
        {
            await sql.ExecuteAsync(statements, parameters);
            return 0;
        }
        catch (DbException failure)
        {
            await sql.ExecuteAsync("ROLLBACK"); // The connection stays in use.
            if (!AreLacking(failure))
            {
                throw;
            }

            return AdoNetDriver.NumberOf(failure);
        }
    }

    public static AcceptorUnavailableException WithRemedy(AcceptorUnavailableException failure) => new(
        $"{failure.Message} A silo needs SELECT, INSERT, UPDATE and DELETE. If a change log has lost its table or " +
        "the account that its triggers name, give the silos TRIGGER too, and with a binary log set " +
        $"log_bin_trust_function_creators. Or run '{ClusterLogs.Command} off' as the owner, and then 'on'.",
        failure.MayHaveTakenEffect,
        failure.InnerException);

    private static (string Name, object? Value) NewKey() => ("key", (byte[])[0xFF, .. Guid.NewGuid().ToByteArray()]);
}
