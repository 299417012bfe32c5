using System.Globalization;
using CasPaxos.ChangeLogs;
using CasPaxos.Orleans.Direct;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

// The log neither slows nor stops the writes that fill it.
public abstract partial class ChangeLogSuite
{
    /// <summary>It counts the entries that the server passes, and so does not depend on the machine.</summary>
    [Fact]
    public async Task Under_an_old_snapshot_a_trim_passes_only_few_entries_and_leaves_no_hole()
    {
        await StartAsync();
        await Admin.QueryAsync(
            IsPostgres
                ? $"INSERT INTO {Table} SELECT n, 0, gen_random_uuid(), 'old' FROM generate_series(100, 40000) AS n; " +
                    $"ALTER TABLE {Table} ALTER id RESTART 2000000"
                : $"INSERT INTO {Table} " +
                    "WITH RECURSIVE d (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM d WHERE n < 199) " +
                    "SELECT 100 + a.n * 200 + b.n, 'old', '' FROM d a, d b; " +
                    $"ALTER TABLE {Table} AUTO_INCREMENT = 2000001",
            Database);
        await using var source = Admin.CreateSingleSessionPool(Database);
        await using var old = await source.OpenConnectionAsync();
        await RunAsync(old, IsPostgres
            ? "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1"
            : "START TRANSACTION WITH CONSISTENT SNAPSHOT");

        await AcceptManyAsync("first", count: 500);
        Assert.InRange(await Admin.CountAsync($"{Table} WHERE id BETWEEN 2 AND 50000", Database), 34_000, 38_500);
        Assert.Equal(20_001, await Admin.CountAsync($"{Table} WHERE id BETWEEN 20000 AND 40000", Database));
        await AcceptManyAsync("more", count: 5500);

        Assert.Equal(0, await Admin.CountAsync($"{Table} WHERE id BETWEEN 2 AND 50000", Database));
        Assert.InRange(await CountPassedAsync(), 1, 10_000);
    }

    /// <summary>Both scripts trim at this id. Readers rely on <see cref="ChangeLogRules.MayTrim"/> alone.</summary>
    [Theory]
    [InlineData("a")]
    [InlineData("new")]
    public async Task A_trim_removes_exactly_the_entries_that_its_rule_allows(string key)
    {
        const long Trimming = 250 * 251 * 16;
        long[] old = [.. Enumerable.Range(-3, 6).Select(static i => Trimming - ChangeLogRules.KeptIds + i)];
        await StartAsync();
        var entries = old.Append(IsPostgres ? -1 : Trimming - 1) // The first mark, or the id before.
            .Select(id => IsPostgres ? $"({id}, 0, gen_random_uuid(), 'old')" : $"({id}, 'old', '')");
        await Admin.QueryAsync(
            $"INSERT INTO {Table} VALUES {string.Join(", ", entries)}" +
                (IsPostgres ? $"; ALTER TABLE {Table} ALTER id RESTART {Trimming}" : ""),
            Database);

        await Acceptor.AcceptAsync(key, B(2), "v");

        foreach (var id in old)
        {
            var left = await Admin.CountAsync($"{Table} WHERE id = {id}", Database);
            Assert.Equal(ChangeLogRules.MayTrim(id, Trimming) ? 0 : 1, left);
        }
    }

    /// <summary>PostgreSQL drops no role that owns something.</summary>
    [Fact]
    public async Task A_log_that_nobody_has_asked_for_outlives_the_login_that_has_made_it()
    {
        _cluster = await StartOneAsync();
        var (name, login) = IsPostgres ? (null, Owner) : await NewLoginAsync("WITH GRANT OPTION");
        Assert.Null(await OfferAsync(login));
        await UseSiloLoginAsync();
        var start = (await ReadAsync(null)).Next;

        await Admin.QueryAsync(name is null ? "SELECT 1" : $"DROP USER {name}");
        await Acceptor.AcceptAsync("a", B(2), "v2");

        Assert.Equal(["a"], KeysOf(await ReadAsync(start)));
        Assert.True(await Log.LookAsync(1, default) is { NeedsLogin: false, IsOutdated: false });
    }

    /// <summary>For MariaDB and MySQL.</summary>
    protected async Task OutliveLoginAsync()
    {
        _cluster = await StartOneAsync();
        var (name, login) = await NewLoginAsync();
        Assert.Contains("administrator", await OfferAsync(login), StringComparison.Ordinal);
        Assert.False((await Log.LookAsync(1, default)).Exists);
        await ResetAsync(isWanted: true, login);
        Assert.True(await Log.LookAsync(1, default) is { NeedsLogin: true, IsOutdated: false });
        var owner = _cluster;
        await UseSiloLoginAsync();

        await Admin.QueryAsync($"DROP USER {name}");
        var failure = await FailAsync(Acceptor.AcceptAsync("a", B(2), "v2"));

        Assert.Contains("change-log off", failure.Message, StringComparison.Ordinal);
        await AcceptAsync(owner, 2, "v2", 0);
        await AcceptAsync(_cluster, 3, "v3", 0);
        Assert.False((await ReadAsync(null)).HasJournal);
        await ResetAsync(isWanted: true);
        Assert.True((await ReadAsync(null)).HasJournal);
    }

    /// <summary>For MariaDB and MySQL.</summary>
    protected async Task OutliveRightsAsync(string rights)
    {
        await StartAsync();
        await UseSiloLoginAsync(mayDropTriggers: true);
        var start = (await ReadAsync(null)).Next;

        await Admin.QueryAsync($"REVOKE {rights} FROM caspaxos_log", Database);

        await AcceptAsync(_cluster, 2, "v2", 0);
        Assert.False((await ReadAsync(start)).HasJournal);
    }

    /// <summary>For MariaDB and MySQL.</summary>
    protected async Task OfferOnlyWhatSilosCanDropAsync()
    {
        _cluster = await StartOneAsync();
        var blind = await UseSiloLoginAsync();

        Assert.Contains("cannot see their rights", await OfferAsync(blind), StringComparison.Ordinal);
        Assert.Matches("If '.*'@'localhost' is the login of a silo, give it .* TRIGGER", await OfferAsync(Owner));

        Assert.False((await Log.LookAsync(1, default)).Exists);
    }

    /// <returns>The warning; null if there is none.</returns>
    private async Task<string?> OfferAsync(string login)
    {
        string? warning = null;
        await new ChangeLogOffer(text => warning = text, default)
            .MakeAsync(Replicas.StoresOf(login)[0], _cluster.Configuration, slot: 0);
        return warning;
    }

    private async Task<(string? Name, string Login)> NewLoginAsync(string option = "")
    {
        var user = NewName();
        await Admin.CreateLoginAsync(user, "secret");
        await Admin.QueryAsync($"GRANT ALL ON *.* TO {user}@localhost {option}");
        return ($"{user}@localhost", WithDriver(Admin.ConnectionString(Database, user, "secret")));
    }

    /// <summary>Makes a write that trims, and counts the rows that it has locked or read in the index.</summary>
    private async Task<long> CountPassedAsync()
    {
        await using var source = Admin.CreateSingleSessionPool(Database);
        await using var writer = await source.OpenConnectionAsync();
        await Admin.QueryAsync(
            IsPostgres
                ? $"SELECT setval(pg_get_serial_sequence('{Table}', 'id'), 2010000 - 1)"
                : $"INSERT INTO {Table} VALUES (251 * 8008 - 1, '', '')",
            Database);
        await RunAsync(writer, "BEGIN; " + (IsPostgres
            ? "UPDATE caspaxos.register SET accepted_counter = 7 WHERE key = 'a'"
            : "UPDATE caspaxos_register SET ballots = INSERT(ballots, 36, 1, 0x07) WHERE register_key = 'a'"));
        await using var command = writer.CreateCommand();
        command.CommandText = IsPostgres
            ? "SELECT pg_stat_get_xact_tuples_returned('caspaxos_log.change_pkey'::regclass)"
            : "SELECT trx_rows_locked FROM information_schema.innodb_trx WHERE trx_mysql_thread_id = CONNECTION_ID()";
        var passed = Convert.ToInt64(await command.ExecuteScalarAsync(), CultureInfo.InvariantCulture);
        await RunAsync(writer, "ROLLBACK");
        return passed;
    }
}
