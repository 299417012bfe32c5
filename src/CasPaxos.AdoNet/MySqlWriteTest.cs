using System.Data.Common;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;

namespace CasPaxos.AdoNet;

/// <summary>
/// Tests whether a register can be written on MariaDB or MySQL. The triggers of the change log run with the rights of
/// another login, which a silo may not look up. So the test writes a row, and rolls that back.
/// </summary>
internal static class MySqlWriteTest
{
    private const int TableDenied = 1142;
    private const int ColumnDenied = 1143;
    private const int TableMissing = 1146;

    /// <summary>No register has such a key, because it is no UTF-8. The ballot makes the trigger log the row.</summary>
    private const string Write = """
        START TRANSACTION;
        INSERT INTO caspaxos_register (register_key, stamp, ballots) VALUES (@key, 1, REPEAT(0x01, 64));
        UPDATE caspaxos_register SET stamp = 2 WHERE register_key = @key;
        ROLLBACK
        """;

    /// <summary>Throws only if every write would fail. A full disk and a lock have findings of their own.</summary>
    public static async Task<bool> RunAsync(ReplicaSession session)
    {
        try
        {
            await session.Sql.ExecuteAsync(Write, ("key", (byte[])[0xFF, .. Guid.NewGuid().ToByteArray()]));
        }
        catch (DbException failure) when (AdoNetDriver.NumberOf(failure) is var error && (session.Dialect.IsFull(error)
            || session.Dialect.IsLockTimeout(error) || session.Dialect.IsConflict(error)))
        {
            await session.Sql.ExecuteAsync(session.Dialect.Rollback);
        }

        return true;
    }

    /// <summary>True if the silo or the triggers may not use a table, or do not find it.</summary>
    public static bool LacksRight(AcceptorUnavailableException failure) =>
        AdoNetDriver.NumberOf(failure.InnerException) is TableDenied or ColumnDenied or TableMissing;

    public static AcceptorUnavailableException WithRemedy(AcceptorUnavailableException failure) => new(
        $"{failure.Message} A silo needs SELECT, INSERT, UPDATE and DELETE. A change log also needs its table, and " +
        $"the rights of the account that its triggers name. If those are gone, run '{ClusterLogs.Command} off' as " +
        "the owner, and then 'on'.",
        failure.MayHaveTakenEffect,
        failure.InnerException);
}
