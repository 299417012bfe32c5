using CasPaxos.Increments;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;
using CasPaxos.Testing.Databases;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static CasPaxos.Client.Tests.ReplicaServers;

namespace CasPaxos.Client.Tests;

/// <summary>The owner turns the change log on and off, beside a silo that has only the rights of a silo.</summary>
#pragma warning disable CA1001 // xUnit calls DisposeAsync.
public abstract class ChangeLogCommandSuite(DatabaseProduct product) : IAsyncLifetime
#pragma warning restore CA1001
{
    private static readonly string[] Log = ["cluster", "change-log"];

    private readonly TestScope _scope = new();
    private readonly RecordingLogger _log = new();

    private string Place => _scope.PathOf("place");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return _scope.DisposeAsync();
    }

    [Fact]
    public async Task The_command_shows_and_switches_the_logs_and_names_what_it_cannot_do()
    {
        await using var cluster = await StartAsync(product, count: 3);
        Assert.Equal("off off off", await StatesAsync(cluster));

        var denied = await Cli.RunAsync(
            [.. Log, "on", .. Enumerable.Range(0, 3).SelectMany(slot => new[] { "--direct", cluster.LoginOf(slot) })]);
        await cluster[2].Server.KillAsync();
        var partial = await cluster.RunAsync([.. Log, "on"]);
        await cluster[2].Server.RestartAsync();
        var whole = await cluster.SucceedAsync([.. Log, "on"]);

        Assert.Equal((9, 9), (denied.ExitCode, partial.ExitCode));
        Assert.Matches("PROBLEM: Replica 0 .*(login that owns|rights CREATE, DROP and TRIGGER)", denied.Text);
        Assert.Matches("Replica 1 at .*: on\nReplica 2 at .*: unknown\nPROBLEM: Replica 2 .*\nRepeat", partial.Text);
        Assert.Matches("^(Replica . at .*: on\n){3}$", whole.Text);
        Assert.Equal(1, (await cluster.RunAsync([.. Log, "yes"])).ExitCode);
        await cluster.SucceedAsync([.. Log, "off"]);
        Assert.Equal("off off off", await StatesAsync(cluster));
    }

    [Fact]
    public async Task An_init_turns_the_log_on_and_succeeds_with_a_warning_if_it_cannot()
    {
        Skip.For(DatabaseAdmin.SkipReasonOf(product));
        var server = _scope.AddServer(await DatabaseAdmin.StartAsync(product));
        await server.QueryAsync("CREATE DATABASE allowed");
        await server.QueryAsync("CREATE DATABASE denied");
        await server.CreateLoginAsync("owner", "secret");
        await server.QueryAsync(
            product == DatabaseProduct.Postgres
                ? "CREATE SCHEMA caspaxos_log"
                : "GRANT ALL ON denied.* TO owner@localhost",
            "denied");
        string[] allowed = ["--direct", server.ConnectionString("allowed")];
        string[] denied = ["--direct", product == DatabaseProduct.Postgres
            ? server.ConnectionString("denied")
            : server.ConnectionString("denied", "owner", "secret")];

        var quiet = await Cli.RunAsync(["init", .. allowed]);
        var warned = await Cli.RunAsync(["init", .. denied]);

        Assert.Equal((0, 0), (quiet.ExitCode, warned.ExitCode));
        Assert.DoesNotContain("change log", quiet.Errors, StringComparison.Ordinal);
        Assert.EndsWith(": on", (await Cli.RunAsync([.. Log, .. allowed])).Line, StringComparison.Ordinal);
        Assert.Contains("Replica 0 has no change log", warned.Errors, StringComparison.Ordinal);
        Assert.Equal(0, (await Cli.RunAsync(["put", "key", "value", .. denied])).ExitCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_interrupted_command_says_that_logs_may_be_gone()
    {
        await using var cluster = await StartAsync(product, count: 3);
        var withoutLog = await CountTablesAsync();
        await cluster.SucceedAsync([.. Log, "on"]);
        await cluster[2].Server.PauseAsync(); // The command then waits for the last replica.
        using var command = CliProcess.Start(
            [.. Log, "off", .. cluster.Direct.SelectMany(server => new[] { "--direct", cluster.OwnerOf(server) })]);
        await Eventually.HoldsAsync(async () => await CountTablesAsync() == withoutLog);

        command.Interrupt();
        await command.SaidAsync("Interrupted.");
        await cluster[2].Server.ResumeAsync();

        var interrupted = await command.EndAsync();
        Assert.Equal(130, interrupted.ExitCode);
        Assert.Contains("may be off already", interrupted.Errors, StringComparison.Ordinal);

        Task<long> CountTablesAsync() => cluster[0].CountAsync("information_schema.tables", Database);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task With_the_log_a_bad_write_is_undone_and_a_cluster_is_restored_to_the_moment_before_it()
    {
        await using var cluster = await StartAsync(product, count: 4);
        await StartSiloAsync(cluster, TimeSpan.FromSeconds(1), TimeSpan.FromDays(1));
        await Eventually.HoldsAsync(() => Task.FromResult(_log.Ids.Contains(2790) && _log.Ids.Contains(2786)));
        await Eventually.HoldsAsync(async () => (await cluster.RunAsync([.. Log, "on"])).ExitCode == 0);
        var note = cluster.Grains.GetGrain<ITextNoteGrain>("anna");
        await cluster[3].SetPasswordAsync(Login, "secret1");
        var replaced = await cluster.SucceedAsync("cluster", "replace", "--slot", "1", "--with", cluster.OwnerOf(3));
        cluster.Direct = [0, 2, 3];
        await IncrementAfterAsync(DateTimeOffset.UtcNow);

        await note.SetAsync("right");
        await cluster.SucceedAsync("put", "price", "right");
        var at = BackupCatalog.Format(await IncrementAfterAsync(DateTimeOffset.UtcNow));
        await note.SetAsync("wrong");
        await cluster.SucceedAsync("put", "price", "wrong");
        await IncrementAfterAsync(DateTimeOffset.UtcNow);
        await cluster.SucceedAsync(
            "undo", Place, "--at", at, "--grain", "textnote/anna", "--apply", "--save", _scope.PathOf());
        await cluster[1].QueryAsync("CREATE DATABASE restored");
        string[] target = ["--direct", cluster[1].ConnectionString("restored")];
        var restored = await Cli.RunAsync(["restore", Place, "--at", at, "--init", .. target]);

        Assert.True(restored.ExitCode == 0, restored.ToString());
        Assert.Equal("right", (await Cli.RunAsync(["get", "price", .. target])).Line);
        Assert.EndsWith(": on", (await Cli.RunAsync([.. Log, .. target])).Line, StringComparison.Ordinal);
        Assert.Equal("right", (await note.GetAsync()).Text);
        Assert.Contains("has a change log, like the others", replaced.Errors, StringComparison.Ordinal);
        Assert.Single(_log.Ids, static id => id == 2790);
        Assert.Contains("change log", (await cluster.SucceedAsync("forget", "--grain", "textnote/anna")).Text);
        await Eventually.HoldsAsync(async () => (await cluster.RunAsync([.. Log, "off"])).ExitCode == 0);
        Assert.DoesNotContain("change log", (await cluster.SucceedAsync("forget", "--grain", "textnote/anna")).Text);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Without_the_log_bases_follow_their_own_interval_also_if_that_is_the_shorter_one()
    {
        await using var cluster = await StartAsync(product, count: 3);

        await StartSiloAsync(cluster, TimeSpan.FromHours(1), TimeSpan.FromSeconds(1));

        await Eventually.HoldsAsync(() => Task.FromResult(_log.Ids.Count(static id => id == 2786) >= 4));
    }

    private static async Task<string> StatesAsync(ReplicaServers cluster) => string.Join(
        ' ',
        (await cluster.RunAsync([.. Log, "--json"])).Json.GetProperty("replicas").EnumerateArray()
            .Select(static replica => replica.GetProperty("state").GetString()).Order(StringComparer.Ordinal));

    private Task StartSiloAsync(ReplicaServers cluster, TimeSpan increments, TimeSpan bases) =>
        cluster.StartSiloAsync(silo =>
        {
            cluster.AddService(silo);
            silo.Services.AddSingleton<ILoggerProvider>(_log);
            silo.AddCasPaxosGrainStorageAsDefault().AddCasPaxos(options =>
                (options.ContinuousBackup, options.ContinuousBackupInterval, options.BackupInterval) =
                    (Place, increments, bases));
        });

    /// <summary>Waits for an increment that was taken after a time, and returns its moment.</summary>
    private async Task<DateTimeOffset> IncrementAfterAsync(DateTimeOffset time)
    {
        using var store = new ChainStore(new FolderStorage(Directory.CreateDirectory(Place).FullName));
        var found = await Eventually.ReachedAsync(
            async () => new ChainFolder(await store.ListAsync("", default)).Restorable
                .FirstOrDefault(file => file.Parent is not null && file.Moment > time.AddMilliseconds(500)),
            static file => file is not null);
        return found!.Moment;
    }
}

public sealed class ChangeLogCommandOnPostgres() : ChangeLogCommandSuite(DatabaseProduct.Postgres);

[Trait("Category", "Slow")]
public sealed class ChangeLogCommandOnMariaDb() : ChangeLogCommandSuite(DatabaseProduct.MariaDb)
{
    [Fact]
    public async Task An_init_makes_no_log_whose_triggers_a_binary_log_keeps_silos_from_dropping()
    {
        Skip.For(MariaDbServer.SkipReason);
        await using var server = await MariaDbServer.StartAsync("--log-bin", "--sync-binlog=1");

        var warned = await Cli.RunAsync(["init", "--direct", await server.CreateReplicaAsync("denied")]);
        await server.ExecuteAsync("SET GLOBAL log_bin_trust_function_creators = 1");
        var quiet = await Cli.RunAsync(["init", "--direct", await server.CreateReplicaAsync("allowed")]);

        Assert.Equal((0, 0), (warned.ExitCode, quiet.ExitCode));
        Assert.Matches("has no change log.*log_bin_trust_function_creators", warned.Errors);
        Assert.DoesNotContain("change log", quiet.Errors, StringComparison.Ordinal);
    }
}

[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class ChangeLogCommandOnMySql() : ChangeLogCommandSuite(DatabaseProduct.MySql);
