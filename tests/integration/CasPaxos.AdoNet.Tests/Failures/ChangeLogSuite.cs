using System.Data.Common;
using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using CasPaxos.Testing.Databases;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>A change log names every change after a position, or says that it cannot (rule 54).</summary>
public abstract partial class ChangeLogSuite(FailingServers servers) : FailureSuite(servers)
{
    private OpenedCluster _cluster = null!;

    private bool IsPostgres => Admin is PostgresAdmin;

    private string Table => IsPostgres ? "caspaxos_log.change" : "caspaxos_change";

    private IAcceptor Acceptor => _cluster.Slots[0].Acceptor;

    private ChangeLog Log => DatabaseSnapshots.LogOf(Acceptor)!;

    [Fact]
    public async Task A_login_with_the_rights_of_a_silo_reads_accepts_and_erasures_but_no_promises()
    {
        await StartOneAsync();
        var user = await UseSiloLoginAsync();
        Assert.False((await ReadAsync(null)).HasJournal);
        var denied = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => ResetAsync(true, user));
        await ResetAsync(isWanted: true);
        var start = await ReadAsync(null);

        await Acceptor.PrepareAsync("a", B(2));
        await Acceptor.PrepareAsync("promised", B(2));
        await Acceptor.AcceptAsync("a", B(2), "v2");
        await Acceptor.AcceptAsync("a", B(1), "refused");
        await Acceptor.AcceptAsync("sixteen-bytes-ä", B(3, P2), Tombstone);
        await Acceptor.EraseAsync("sixteen-bytes-ä", B(3, P2));
        var page = await ReadAsync(start.Next);

        Assert.Matches("login that owns|rights CREATE, DROP and TRIGGER", denied.Message);
        Assert.Equal((true, null), (start.HasJournal, start.Changes));
        Assert.Equal([Row("a", B(2)), Row("sixteen-bytes-ä", B(3, P2)), Row("sixteen-bytes-ä", default)], page.Changes);
        Assert.Equal([], (await ReadAsync(page.Next)).Changes);
        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => Log.ReadChangesAsync(2, page.Next, default));
    }

    /// <summary>In MySQL, a write that has lost fails inside its statement, after triggers of other rows.</summary>
    [Fact]
    public async Task A_write_that_loses_against_another_process_changes_nothing_and_leaves_no_entry()
    {
        var start = await StartAsync();
        await AcceptAsync(await OpenAsync(), 5, "winner", 0);

        var replies = await Acceptor.AskAsync([AcceptCall("0", B(1), "v"), AcceptCall("a", B(2), "loser")], default);

        AssertRefused(B(5), replies[1]);
        await HasAsync(Acceptor, 5, "winner");
        Assert.Equal([Row("a", B(5)), Row("0", B(1))], (await ReadAsync(start)).Changes);
    }

    [Fact]
    public async Task A_position_never_passes_a_write_in_flight()
    {
        var start = await StartAsync();
        await using var source = Admin.CreateSingleSessionPool(Database);
        await using var slow = await source.OpenConnectionAsync();
        await RunAsync(slow, "BEGIN; " + (IsPostgres
            ? "SELECT FROM caspaxos.guard FOR KEY SHARE; UPDATE caspaxos.register SET accepted_counter = 7"
            : "SELECT 1 FROM caspaxos_head LOCK IN SHARE MODE; UPDATE caspaxos_register " +
                "SET ballots = INSERT(ballots, 36, 1, 0x07) WHERE register_key = 'a'"));

        // In MySQL, a mark would wait for the slow write, and hold up all later ones. So this is no real accept.
        await Admin.QueryAsync(
            IsPostgres
                ? $"INSERT INTO {Table} (counter, proposer, key) VALUES (0, gen_random_uuid(), 'later')"
                : $"INSERT INTO {Table} (register_key, ballot) VALUES ('later', '')",
            Database);
        Task<JournalPage>[] reads = [ReadAsync(start), ReadAsync(null)];
        await Task.WhenAny(Task.WhenAny(reads), Task.Delay(500));
        Assert.DoesNotContain(reads, static read => read.IsCompleted);
        await RunAsync(slow, "COMMIT");

        Assert.Equal(["a", "later"], KeysOf(await reads[0]));
        Assert.Equal((await reads[0]).Next, (await reads[1]).Next);
    }

    [Fact]
    public async Task Pages_name_each_write_of_concurrent_processes_once()
    {
        var position = await StartAsync();
        var writers = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => OpenAsync()));
        var writing = Task.WhenAll(writers.Select((writer, number) => Task.Run(async () =>
        {
            for (var i = 0; i < 60; i++)
            {
                await AskAsync(writer.Slots[0].Acceptor, AcceptCall($"{number}/{i}", B(1), "v"));
            }
        })));

        var named = new List<string>();
        for (var isLast = false; !isLast;)
        {
            isLast = writing.IsCompleted;
            var page = await ReadAsync(position);
            named.AddRange(KeysOf(page));
            position = page.Next;
        }

        await writing;
        Assert.Equal((240, 240), (named.Count, named.Distinct().Count()));
    }

    [Theory]
    [InlineData("insert")]
    [InlineData("update")]
    [InlineData("delete")]
    public async Task A_dropped_trigger_turns_the_log_off_and_its_return_begins_another_one(string kind)
    {
        await StartAsync();
        await UseSiloLoginAsync();
        var start = (await ReadAsync(null)).Next;

        await Admin.QueryAsync(
            IsPostgres ? $"DROP TRIGGER log_{kind} ON caspaxos.register" : $"DROP TRIGGER caspaxos_change_{kind}",
            Database);

        Assert.False((await ReadAsync(start)).HasJournal);
        Assert.True((await Log.LookAsync(1, default)).Exists);
        await ResetAsync(isWanted: true);
        await BeginsAgainAsync(start);
    }

    [Fact]
    public async Task A_trigger_that_was_away_between_two_reads_is_noticed()
    {
        var start = await StartAsync();
        var create = IsPostgres
            ? "ALTER TABLE caspaxos.register ENABLE ALWAYS TRIGGER log_update"
            : ScriptOf("sql/change-log").Single(static one => one.Contains("TRIGGER caspaxos_change_update"));

        await Admin.QueryAsync(
            IsPostgres
                ? "ALTER TABLE caspaxos.register DISABLE TRIGGER log_update"
                : "DROP TRIGGER caspaxos_change_update; DO SLEEP(0.02)",
            Database);
        await Acceptor.AcceptAsync("a", B(2), "unlogged");
        await Admin.QueryAsync(create, Database);

        await BeginsAgainAsync(start);
    }

    [Fact]
    public async Task An_emptied_table_does_not_answer_although_its_ids_return()
    {
        var start = await StartAsync();

        await Admin.QueryAsync($"TRUNCATE {Table}{(IsPostgres ? " RESTART IDENTITY" : "")}", Database);
        await AcceptManyAsync("k", count: 5);

        Assert.Null((await ReadAsync(start)).Changes);
    }

    [Fact]
    public async Task Writes_trim_the_log_and_a_trimmed_position_has_no_answer()
    {
        var start = await StartAsync();
        await Admin.QueryAsync(
            IsPostgres
                ? $"ALTER TABLE {Table} ALTER id RESTART 2000000"
                : $"ALTER TABLE {Table} AUTO_INCREMENT = 2000001",
            Database);
        await Acceptor.AcceptAsync("kept", B(1), "v");
        var later = (await ReadAsync(null)).Next;
        Assert.Null((await ReadAsync(start)).Changes); // Its entry is there, but a trim could have passed it.

        await AcceptManyAsync("k", count: 4200);

        var first = await ReadAsync(later);
        Assert.Null((await ReadAsync(start)).Changes);
        Assert.Equal(1, await Admin.CountAsync($"{Table} WHERE id >= 0 AND id < 2000000", Database));
        Assert.Equal((4000, 200), (first.Changes!.Count, first.Left));
        Assert.Equal(200, (await ReadAsync(first.Next)).Changes!.Count);
    }

    [Fact]
    public async Task Turning_the_log_off_leaves_nothing_and_never_drops_what_others_have_made()
    {
        var start = await StartAsync();

        await ResetAsync(isWanted: false);
        await AcceptAsync(_cluster, 2, "without a log", 0);
        Assert.False((await ReadAsync(start)).HasJournal);
        var schema = IsPostgres ? "CREATE SCHEMA caspaxos_log; " : "";
        await Admin.QueryAsync($"{schema}CREATE TABLE {Table} (a int)", Database);

        foreach (var isWanted in (bool[])[true, false])
        {
            var refused = await Assert.ThrowsAsync<ClusterException>(() => ResetAsync(isWanted));
            Assert.Contains("no change log of this release", refused.Message, StringComparison.Ordinal);
        }

        Assert.Equal(0, await Admin.CountAsync(Table, Database));
        Assert.False((await ReadAsync(start)).HasJournal);
        await Assert.ThrowsAsync<ClusterException>(
            () => ((IChangeLogStore)Replicas.StoresOf(Owner)[0]).ResetChangeLogAsync(Guid.NewGuid(), true, default));
    }

    [Fact]
    public async Task A_long_transaction_fails_the_command_soon_and_leaves_the_log_as_it_was()
    {
        var start = await StartAsync();

        await using (await Admin.LockAsync(Database, "a"))
        {
            var refused = await Assert.ThrowsAsync<ClusterException>(() => ResetAsync(isWanted: false));
            Assert.Contains("long transaction", refused.Message, StringComparison.Ordinal);
        }

        await AcceptAsync(_cluster, 2, "v2", 0);
        Assert.Equal(["a"], KeysOf(await ReadAsync(start)));
    }

    [Fact]
    public async Task A_log_of_release_0_8_is_read_and_removed()
    {
        _cluster = await StartOneAsync();
        foreach (var statement in ScriptOf("tests/integration/CasPaxos.Migration.Tests/Samples/change-log-format-1"))
        {
            await Admin.QueryAsync(statement, Database);
        }

        await BeginsAgainAsync(0);
        Assert.True((await Log.LookAsync(1, default)).IsOutdated);
        await ResetAsync(isWanted: false);

        Assert.False((await Log.LookAsync(1, default)).Exists);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restart_or_a_promotion_begins_another_log(bool promotes)
    {
        var start = await StartAsync();
        await AcceptAsync(_cluster, 2, "v2", 0);

        await (promotes ? Admin.PromoteAsync() : Admin.Server.RestartAsync());
        if (promotes)
        {
            await RefusedAsync(Acceptor, "restored or promoted");
            await Assert.ThrowsAsync<AcceptorUnavailableException>(() => ReadAsync(start));
            var store = (IRefillableStore)Replicas.StoresOf(Owner)[0];
            await store.ConfirmPromotionAsync(_cluster.Slots[0].Incarnation, default);
        }

        await HasAsync(Acceptor, 2, "v2");
        await BeginsAgainAsync(start);
    }

    [Fact]
    public async Task A_loaded_dump_never_answers_for_an_earlier_position()
    {
        var start = await StartAsync();
        var loadAsync = await Admin.DumpAsync(Database);
        await AcceptAsync(_cluster, 2, "lost", 0);

        await Admin.QueryAsync(IsPostgres ? "DROP SCHEMA caspaxos_log CASCADE" : "DO 0", Database);
        await loadAsync();

        if (IsPostgres)
        {
            await RefusedAsync(Acceptor, "lost promises");
            await Assert.ThrowsAsync<AcceptorUnavailableException>(() => ReadAsync(start));
            return;
        }

        // A dump brings the triggers back. A single replica has no witness that would end it, so it serves.
        foreach (var trigger in ScriptOf("sql/change-log").Where(static one => one.Contains("ON caspaxos_register")))
        {
            await Admin.QueryAsync(trigger, Database);
        }

        await HasAsync(Acceptor, 1, "v1");
        await BeginsAgainAsync(start);
    }

    [Fact]
    public async Task A_table_of_changes_that_was_loaded_from_a_dump_does_not_answer_although_its_ids_return()
    {
        await StartAsync();
        await Admin.QueryAsync($"CREATE TABLE dumped AS SELECT * FROM {Table}", Database);
        await AcceptManyAsync("lost", count: 2);
        var position = (await ReadAsync(null)).Next;

        var load = IsPostgres
            ? $"TRUNCATE {Table}; INSERT INTO {Table} OVERRIDING SYSTEM VALUE SELECT * FROM dumped; " +
                $"SELECT setval(pg_get_serial_sequence('{Table}', 'id'), max(id)) FROM dumped"
            : $"DO SLEEP(0.02); DROP TABLE {Table}; {ScriptOf("sql/change-log")[0]}; " +
                $"INSERT INTO {Table} SELECT * FROM dumped; {ScriptOf("sql/change-log")[^2]}";
        await Admin.QueryAsync(load, Database);
        await AcceptManyAsync("k", count: 5);

        await BeginsAgainAsync(position);
    }

    private static CopiedRow Row(string key, Ballot accepted) => new(new(key), accepted);

    private static List<string> KeysOf(JournalPage page) => [.. page.Changes!.Select(static row => row.Key.Text)];

    private static async Task RunAsync(DbConnection connection, string sql)
    {
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        await command.ExecuteNonQueryAsync();
    }

    private string[] ScriptOf(string folder) => IsPostgres
        ? [File.ReadAllText(Checkout.PathOf(folder, "postgres.sql"))]
        : File.ReadAllText(Checkout.PathOf(folder, "mysql.sql")).Split("//")[1..^1];

    /// <summary>Makes one replica with a log, and returns its position.</summary>
    protected async Task<long> StartAsync()
    {
        _cluster = await StartOneAsync();
        await ResetAsync(isWanted: true);
        return (await ReadAsync(null)).Next;
    }

    /// <summary>Opens the replica again with a login that has the rights of a silo.</summary>
    private async Task<string> UseSiloLoginAsync(bool mayDropTriggers = false)
    {
        var user = NewName();
        await Admin.CreateLoginAsync(user, "secret");
        await Admin.SetSiloRightsAsync(user, Database, granted: true);
        await Admin.QueryAsync(mayDropTriggers ? $"GRANT TRIGGER ON {Database}.* TO {user}@localhost" : "SELECT 1");
        Databases[0] = WithDriver(Admin.ConnectionString(Database, user, "secret"));
        _cluster = await OpenAsync();
        return Databases[0];
    }

    protected Task ResetAsync(bool isWanted, string? login = null) => ((IChangeLogStore)Replicas.StoresOf(
        login ?? Owner)[0]).ResetChangeLogAsync(_cluster.Slots[0].Incarnation, isWanted, default);

    private Task<JournalPage> ReadAsync(long? position) => Log.ReadChangesAsync(epoch: 1, position, default);

    private async Task AcceptManyAsync(string prefix, int count)
    {
        foreach (var batch in Enumerable.Range(0, count).Select(i => AcceptCall($"{prefix}{i}", B(1), "v")).Chunk(200))
        {
            Assert.All(await Acceptor.AskAsync(batch, default), reply => Assert.IsType<AcceptorReply.Accepted>(reply));
        }
    }

    /// <summary>Requires that an earlier position has no answer, and that the log works from a new one on.</summary>
    /// <remarks>The replica may notice a loaded dump only with its next mark. It is then admitted once more.</remarks>
    private Task BeginsAgainAsync(long earlier) => Eventually.HoldsAsync(async () =>
    {
        var key = NewName();
        try
        {
            await AskAsync(Acceptor, AcceptCall($"before {key}", B(1), "v"));
            var page = await ReadAsync(earlier);
            Assert.Equal((true, null), (page.HasJournal, page.Changes));

            await AskAsync(Acceptor, AcceptCall(key, B(1), "v"));
            var next = await ReadAsync(page.Next);
            return next.Changes is not null && KeysOf(next).SequenceEqual([key]);
        }
        catch (AcceptorUnavailableException)
        {
            return false;
        }
    });
}
