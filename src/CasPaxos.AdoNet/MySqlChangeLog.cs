using System.Data.Common;
using System.Globalization;
using System.Security.Cryptography;
using CasPaxos.ChangeLogs;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;
using static CasPaxos.AdoNet.MySqlErrors;

namespace CasPaxos.AdoNet;

/// <summary>The change log of a replica on MariaDB or MySQL. See <c>sql/change-log/mysql.sql</c>.</summary>
internal sealed class MySqlChangeLog(AdoNetAcceptor acceptor) : IChangeTable
{
    public const string Rights =
        "The change log needs a login with the rights CREATE, DROP and TRIGGER in the database, besides those of a " +
        "silo.";

    /// <summary>Nobody can log in as it, so nobody drops it when a person leaves or a password is rotated.</summary>
    private const string Account = "caspaxos_log";

    /// <summary>If the trigger is missing, the description of the other triggers stays empty.</summary>
    private const string Look = """
        UPDATE caspaxos_change SET ballot = '' WHERE id = 1 AND register_key = '';
        SELECT CAST(ballot AS CHAR), (SELECT MAX(id) FROM caspaxos_change) FROM caspaxos_change
         WHERE id = 1 AND register_key = ''
        """;

    /// <summary>It locks the head alone, and changes nothing. Each writer locks it before its first entry.</summary>
    private const string Fence = "UPDATE caspaxos_head SET mark = mark WHERE id = 1";

    private const string Lock = "CONCAT('caspaxos_change ', CRC32(DATABASE()))";

    /// <summary>The lock keeps one command from dropping the table under the new triggers of another.</summary>
    private const string Examine = $"""
        SELECT GET_LOCK({Lock}, 0), @@log_bin AND @@GLOBAL.binlog_format = 'STATEMENT';
        SELECT table_comment FROM information_schema.tables
         WHERE table_schema = DATABASE() AND table_name = 'caspaxos_change'
        """;

    private static readonly string[] Triggers = ["insert", "update", "delete"];

    /// <inheritdoc cref="IChangeLogStore.ResetChangeLogAsync"/>
    public static Task ResetAsync(ReplicaSession session, string place, Guid incarnation, bool isWanted) =>
        ResetAsync(session, place, incarnation, isWanted, isAsked: true);

    /// <summary>Creates a log that nobody has asked for. It refuses one whose triggers could stop writes.</summary>
    public static Task OfferAsync(ReplicaSession session, string place, Guid incarnation) =>
        session.Dialect is MySqlDialect
            ? ResetAsync(session, place, incarnation, isWanted: true, isAsked: false)
            : throw new ClusterException($"{place}: {session.Dialect.Product} can have no change log.");

    /// <summary>
    /// Drops triggers that have lost their definer, its rights or their table, if the login may. They fail writes, and
    /// without them the log only counts as incomplete. Does not throw.
    /// </summary>
    /// <returns>True if it has dropped them.</returns>
    public static async Task<bool> DetachIfBrokenAsync(SqlConnectionUse sql, Exception failure)
    {
        try
        {
            await sql.ExecuteAsync("ROLLBACK"); // What follows would commit the rest of the failed work.
            var isBroken = await MySqlRights.AreTriggersCauseAsync(sql, failure);
            await DropTriggersAsync(sql, isBroken ? Triggers : []);
            return isBroken;
        }
        catch (Exception denied) when (AdoNetFailures.IsStorageTrouble(denied))
        {
            return false;
        }
    }

    /// <summary>
    /// Does the same, and then makes the triggers again with this login as their definer. That begins a new history. It
    /// is only for a silo, because the login of a command may be dropped while no silo can drop the triggers.
    /// </summary>
    public static async Task RenewIfBrokenAsync(SqlConnectionUse sql, Exception failure)
    {
        await WithLockAsync(sql, RenewAsync).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Another silo may have renewed them since the failure, so the test is repeated under the lock.
        async Task RenewAsync()
        {
            await sql.ExecuteAsync("ROLLBACK");
            var found = await sql.QueryAsync(Examine);
            if (found[0][0][0] == "1" && await MySqlRights.FailsWriteAsync(sql)
                && await DetachIfBrokenAsync(sql, failure)
                && found is [[[_, "0"]], [[var comment]], ..] && comment == ClusterLogs.Label
                && await MySqlRights.TryAsync(sql, MySqlRights.UseLog) == 0)
            {
                await DropTriggersAsync(sql, ["check"]);
                foreach (var statement in (await ReadScriptAsync(sql)).Skip(3)) // The table keeps its entries.
                {
                    await sql.ExecuteAsync(statement);
                }
            }
        }
    }

    public Task<ChangeLogView> LookAsync(long epoch, CancellationToken cancellationToken) => acceptor.UseSessionAsync(
        async (session, tables) =>
        {
            List<string[]> rows;
            try
            {
                rows = (await RollBackAsync(session.Sql, Look)).Find(static result => result.Count > 0) ?? [];
            }
            catch (DbException failure) when (AdoNetDriver.NumberOf(failure) is TableMissing or NoColumn)
            {
                return ChangeLogView.Off;
            }
            catch (DbException failure) when (AdoNetDriver.NumberOf(failure) is TableDenied)
            {
                var isOfDefiner = await MySqlRights.TryAsync(session.Sql, MySqlRights.UseLog) == 0;
                return isOfDefiner ? new(History: null, Last: 0) : ChangeLogView.Off;
            }
            catch (DbException failure) when (AdoNetDriver.NumberOf(failure) is DefinerMissing)
            {
                return new ChangeLogView(History: null, Last: 0); // The command then makes the triggers again.
            }

            var head = (await tables.ReadAsync([])).Head.State;
            acceptor.RequireEpoch(head.Store, epoch);
            return rows is [[['1', ' ', ..] triggers, var last]]
                ? new($"{head.Opening} {triggers}", long.Parse(last, CultureInfo.InvariantCulture))
                {
                    IsOutdated = triggers.Count(' ') == 1,
                    NeedsLogin = !triggers.EndsWith(" account", StringComparison.Ordinal),
                }
                : new ChangeLogView(History: null, Last: 0);
        },
        cancellationToken);

    public Task FenceAsync(CancellationToken cancellationToken) =>
        acceptor.UseSessionAsync(static (session, _) => RollBackAsync(session.Sql, Fence), cancellationToken);

    public Task<List<LoggedChange>> ReadAsync(long first, long last, int limit, CancellationToken cancellationToken) =>
        acceptor.UseSessionAsync(
            async (session, _) =>
            {
                var entries = new List<LoggedChange>();
                await session.Sql.ReadAsync(
                    "SELECT id, register_key, ballot FROM caspaxos_change WHERE id BETWEEN @first AND @last " +
                    "ORDER BY id LIMIT @most",
                    [("first", first), ("last", last), ("most", (long)limit)],
                    row => entries.Add(
                        new(row.GetInt64(0), (byte[])row.GetValue(1), RowCodec.DecodeBallot((byte[])row.GetValue(2)))));
                return entries;
            },
            cancellationToken);

    private static async Task ResetAsync(
        ReplicaSession session, string place, Guid incarnation, bool isWanted, bool isAsked)
    {
        if ((await session.Tables.FindHeadAsync())?.State.Store.Incarnation != incarnation)
        {
            throw new ClusterException($"{place} holds another replica now. Repeat the command.");
        }

        await WithLockAsync(session.Sql, () => ReplaceAsync(session, place, isWanted, isAsked));
    }

    /// <summary>Runs work that begins with <see cref="Examine"/>, and releases its lock.</summary>
    private static async Task WithLockAsync(SqlConnectionUse sql, Func<Task> work)
    {
        try
        {
            await work();
        }
        finally
        {
            // The connection may return to a pool of the application.
            Task release = sql.ExecuteAsync($"DO RELEASE_LOCK({Lock})");
            await release.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task ReplaceAsync(ReplicaSession session, string place, bool isWanted, bool isAsked)
    {
        var found = await session.Sql.QueryAsync(Examine);
        var refusal = found[0][0][0] != "1" ? "another command changes its log. Repeat this one after it."
            : found[1] is [[var comment]] && comment != ClusterLogs.Label
                ? "its table caspaxos_change is no change log of this release, so it stays. Use the release that " +
                    "has created it, or rename it."
            : isWanted && found[0][0][1] == "1"
                ? "binlog_format is STATEMENT, with which a standby would number the entries differently. Set it to " +
                    "ROW or MIXED."
            : !isAsked && await MySqlRights.FindObstacleAsync(session.Sql) is { } obstacle
                ? $"silos must be able to drop the log's triggers, or a loaded dump could stop writes. {obstacle}"
            : null;
        if (refusal is not null)
        {
            throw new ClusterException($"{place}: {refusal}");
        }

        try
        {
            // Writes wait behind DDL that waits, so it gives up soon.
            await session.Sql.ExecuteAsync("SET SESSION lock_wait_timeout = 1");
            await DropAsync(session.Sql);
            if (isWanted && await TryCreateWithAccountAsync(session.Sql) is { } denied)
            {
                await (isAsked ? CreateAsync(session.Sql, withAccount: false) : throw new ClusterException(
                    $"{place}: {DatabaseFailures.Causes(denied)}. The log's triggers need the account {Account} as " +
                    "their definer, or a dropped login could stop writes. An administrator's login can create it."));
            }
        }
        catch (DbException failure) when (AdoNetDriver.NumberOf(failure) is LockTimeout)
        {
            throw new ClusterException($"{place}: {IChangeLogStore.InUse}", mayPass: true);
        }
        catch (DbException failure) when (AdoNetDriver.NumberOf(failure) is NeedsSuper)
        {
            throw new ClusterException(
                $"{place}: {DatabaseFailures.Causes(failure)}. With a binary log, triggers need a login with the " +
                "right SUPER, or: SET GLOBAL log_bin_trust_function_creators = 1.");
        }
    }

    /// <summary>Runs statements in one command, and rolls them back.</summary>
    /// <remarks>A binary log in the format MIXED records each committed update, even one that changes no row.</remarks>
    private static async Task<List<List<string[]>>> RollBackAsync(SqlConnectionUse sql, string statements)
    {
        try
        {
            return await sql.QueryAsync($"START TRANSACTION; {statements}; ROLLBACK");
        }
        catch (DbException failure) when (AdoNetDriver.NumberOf(failure) is
            TableMissing or TableDenied or NoColumn or DefinerMissing or LockTimeout)
        {
            await sql.ExecuteAsync("ROLLBACK"); // The connection stays in use.
            throw;
        }
    }

    /// <remarks>The triggers go first, because writes would fail without the table.</remarks>
    private static async Task DropAsync(SqlConnectionUse sql)
    {
        await DropTriggersAsync(sql, Triggers);
        await sql.ExecuteAsync("DROP TABLE IF EXISTS caspaxos_change");
    }

    private static async Task DropTriggersAsync(SqlConnectionUse sql, string[] triggers)
    {
        foreach (var trigger in triggers)
        {
            try
            {
                await sql.ExecuteAsync($"DROP TRIGGER caspaxos_change_{trigger}");
            }
            catch (DbException missing) when (AdoNetDriver.NumberOf(missing) == TriggerMissing)
            {
                // With IF EXISTS, a server may pass over a trigger that the login may not drop.
            }
        }
    }

    /// <returns>The server's refusal, after which there is no log; null for success.</returns>
    private static async Task<DbException?> TryCreateWithAccountAsync(SqlConnectionUse sql)
    {
        try
        {
            await CreateAsync(sql, withAccount: true);
            return null;
        }
        catch (DbException denied) when (AdoNetDriver.NumberOf(denied) is not (0 or LockTimeout or NeedsSuper))
        {
            return denied;
        }
    }

    /// <summary>Nobody knows the password. It has each kind of character that a server's policy may demand.</summary>
    private static string CreateAccount() => $"""
        CREATE USER IF NOT EXISTS {Account} IDENTIFIED BY 'aA1-{RandomNumberGenerator.GetHexString(28)}' ACCOUNT LOCK;
        GRANT SELECT, TRIGGER ON caspaxos_register TO {Account};
        GRANT SELECT, INSERT, UPDATE, DELETE, TRIGGER ON caspaxos_change TO {Account}
        """;

    /// <summary>Before MariaDB 10.6 and MySQL 8, a writer that trims waits for the commit of another one.</summary>
    private static async Task<bool> CanSkipAsync(SqlConnectionUse sql)
    {
        try
        {
            await sql.QueryAsync("SELECT id FROM caspaxos_head WHERE id = 0 FOR UPDATE SKIP LOCKED");
            return true;
        }
        catch (DbException unknown) when (AdoNetDriver.NumberOf(unknown) == SyntaxError)
        {
            return false;
        }
    }

    private static async Task<string[]> ReadScriptAsync(SqlConnectionUse sql)
    {
        using var script = new StreamReader(
            typeof(MySqlChangeLog).Assembly.GetManifestResourceStream("sql/change-log/mysql.sql")!);
        var lines = (await script.ReadToEndAsync()).Split('\n').Select(static line => line.Split("--")[0]);
        return string.Join('\n', lines)
            .Replace("SKIP LOCKED", await CanSkipAsync(sql) ? "SKIP LOCKED" : "", StringComparison.Ordinal)
            .Split("//", StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }

    private static async Task CreateAsync(SqlConnectionUse sql, bool withAccount)
    {
        var statements = await ReadScriptAsync(sql);
        var create = withAccount ? $"CREATE DEFINER = {Account} TRIGGER" : "CREATE TRIGGER";
        try
        {
            // The first one names the delimiter. The account can get its rights only when the table exists.
            await sql.ExecuteAsync(withAccount ? $"{statements[1]}; {CreateAccount()}" : statements[1]);
            foreach (var statement in statements.Skip(2))
            {
                await sql.ExecuteAsync(statement.Replace("CREATE TRIGGER", create, StringComparison.Ordinal));
            }
        }
        catch (DbException)
        {
            // A part of a log would cost each write, and serve no reader.
            await DropAsync(sql).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }
}
