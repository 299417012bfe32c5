using CasPaxos.Acceptors;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Slots;
using CasPaxos.Rejoining;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using static CasPaxos.Client.Tests.FailoverServers;

namespace CasPaxos.Client.Tests;

/// <summary>Replicas come back by themselves after their servers were promoted or restored (rules R1 to R8).</summary>
public abstract partial class RejoinSuite(DatabaseProduct product)
{
    private static readonly string Large = new('x', 300_000);

    [Fact]
    public async Task A_standby_that_lags_rejoins_while_its_former_primary_keeps_answering()
    {
        await using var cluster = await StartAsync(product);
        await cluster.SucceedAsync("cluster", "change-log", "on");
        await cluster.PutAsync("erased", "old");
        await cluster.PutAsync("changed", "old");
        var (standby, former) = (await cluster[1].CopyFilesAsync(), cluster.Client.Configuration.Incarnations[1]);
        await cluster.PutAsync("changed", "new");
        await cluster.PutAsync("created", Large);
        await cluster.EraseAsync("erased");
        await Task.WhenAll(cluster.StartSiloAsync(), cluster.PromoteAsync(standby));

        cluster.Switch(1);
        var written = 0;
        await Eventually.HoldsAsync(async () =>
        {
            await cluster.PutAsync($"meanwhile/{written++}", "v");
            return (await cluster.ReadRecordAsync()).Configuration.Epoch > 1;
        });
        await cluster.PutAsync("!behind", "v");
        await cluster.RejoinedAsync(1, former);
        await Eventually.HoldsAsync(async () =>
            (await cluster.ReadRecordAsync()).History[^1].What == "rejoined replicas are up to date");

        await cluster.SucceedAsync("verify");
        await cluster.SucceedAsync("cluster", "refill", "--slot", "1");
        Assert.Matches("^(Replica . at .*: on\n){3}$", (await cluster.SucceedAsync("cluster", "change-log")).Text);
        await Task.WhenAll(cluster[0].Server.KillAsync(), cluster[3].Server.KillAsync());
        Assert.Equal(2, cluster.Client.Configuration.Epoch);
        Assert.Equal("new", await cluster.GetAsync("changed"));
        Assert.Equal(Large, await cluster.GetAsync("created"));
        Assert.Null(await cluster.GetAsync("erased"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_loaded_dump_gets_the_rows_of_the_others_before_it_votes_unless_healing_is_paused()
    {
        await using var cluster = await StartAsync(product);
        using var rejoiner = cluster.NewRejoiner();
        string[] keys = [.. Enumerable.Range(0, 10).Select(static i => $"k{i}")];
        await Task.WhenAll(keys.Select(key => cluster.PutAsync(key, "old")));
        var load = await cluster[1].DumpAsync(Database);
        await Task.WhenAll(keys[2..5].Append("new").Select(key => cluster.PutAsync(key, Large)));
        await cluster.EraseAsync("k7");
        await Eventually.HoldsAsync(() => IsMarkKnownAsync(cluster));
        await new HealingCommands(cluster.Client).PauseAsync(TimeSpan.FromHours(1), by: null, default);
        await load();
        using var tables = cluster.TablesOf(1);
        await Eventually.HoldsAsync(async () =>
            await cluster.Client.Configurations.ExchangeAsync(default) is var _
            && await tables.ExamineAsync(default) is not null);

        await rejoiner.RunAsync(default);
        Assert.Null((await tables.ExamineAsync(default))!.Claim);
        await new HealingCommands(cluster.Client).SwitchAsync(on: true, by: null, default);
        await RunAsync(rejoiner);

        var (own, other) = (await ListAsync(cluster, 1), await ListAsync(cluster, 2));
        Assert.Equal(Describe(other), Describe(own));
        Assert.Equal(10, own.Rows.Count);
        Assert.True(own.Floors.Version > 0 && own.Floors.Merge(other.Floors) == own.Floors);

        static IEnumerable<string> Describe(ScanPage page) => page.Rows.Select(
            static row => $"{row.Key} {row.AcceptedBallot} {Convert.ToHexString(row.Value.Span)}");
    }

    [Theory]
    [InlineData(false, true, "it is intact at")]
    [InlineData(true, true, "still uses replica 1")]
    [InlineData(true, false, "does not find that database")]
    [Trait("Category", "Slow")]
    public async Task A_clone_that_one_silo_reaches_does_not_fence_the_replica_out(
        bool hasAddress, bool takesConnections, string reason)
    {
        await using var cluster = await StartAsync(product);
        await cluster.PromoteAsync(await cluster[1].CopyFilesAsync());
        await cluster.StartSiloAsync(cluster.ServerOf(1));
        var clone = cluster.ServerOf(3);
        await (takesConnections ? Task.CompletedTask : cluster[1].Server.KillAsync());
        if (hasAddress)
        {
            cluster.Switch(1);
        }

        await WaitsAsync(await cluster.StartSiloAsync(hasAddress ? null : clone), reason);

        Assert.Equal(1, (await cluster.ReadRecordAsync()).Configuration.Epoch);
        var untouched = await DatabaseStores.Of(clone, 1, PatientOptions.Acceptors).ProbeAsync(default);
        Assert.Equal(cluster.Client.Configuration.Incarnations[1], untouched.Identity!.Incarnation);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_database_takes_rows_only_under_a_claim_of_its_present_start()
    {
        await using var cluster = await StartAsync(product);
        using var tables = cluster.TablesOf(1);
        (RegisterKey, AcceptorRow?)[] removal = [(new("kept"), null)];
        await cluster.PutAsync("kept", "v");
        await cluster[1].PromoteAsync();
        var found = (await tables.ExamineAsync(default))!;
        var outdated = RejoinRules.ClaimOf(found, Guid.NewGuid());
        await RefusedAsync(tables.WriteAsync(outdated, removal, default));
        await RefusedAsync(tables.ClaimAsync(found.Incarnation, outdated with { Start = "another" }, default));
        await tables.ClaimAsync(found.Incarnation, outdated, default);

        await cluster[1].Server.RestartAsync();
        await Eventually.ReachedAsync(() => tables.ExamineAsync(default), static again => again is not null);
        await RefusedAsync(tables.WriteAsync(outdated, removal, default));
        await RefusedAsync(tables.FinishAsync(outdated, cluster.Client.Configuration, default, default));
        RejoinClaim? claim = null;
        using var rejoiner = cluster.NewRejoiner((_, _) =>
        {
            claim = tables.ExamineAsync(default).GetAwaiter().GetResult()!.Claim;
            RefusedAsync(ListAsync(cluster, 1)).GetAwaiter().GetResult();
        });
        await RunAsync(rejoiner);

        Assert.Equal([found.Incarnation, outdated.Incarnation], claim!.Formers);
        await RefusedAsync(tables.WriteAsync(claim, removal, default));
        await RefusedAsync(tables.ClaimAsync(claim.Incarnation, claim with { Incarnation = Guid.NewGuid() }, default));
        Assert.Single((await ListAsync(cluster, 1)).Rows);

        static Task RefusedAsync(Task call) => Assert.ThrowsAsync<AcceptorUnavailableException>(() => call);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_server_that_hides_its_history_serves_after_a_start_only_by_a_rejoin_or_a_confirmation()
    {
        await using var cluster = await StartAsync(product, isAurora: true);
        using var rejoiner = cluster.NewRejoiner();
        var before = cluster.Client.Configuration.Incarnations;
        await Task.WhenAll(Enumerable.Range(0, 3).Select(slot => cluster.RejoinedAsync(slot, former: Guid.Empty)));
        await cluster.PutAsync("kept", "v");

        await cluster[1].Server.RestartAsync();
        await IsUnprovedAsync(1);
        await RunAsync(rejoiner);
        await cluster.RejoinedAsync(1, before[1]);

        await Task.WhenAll(cluster[0].Server.RestartAsync(), cluster[1].Server.RestartAsync());
        await Task.WhenAll(IsUnprovedAsync(0), IsUnprovedAsync(1));
        var status = await Cli.RunAsync(["status", .. cluster.Direct]);
        Assert.Contains("confirm-promotion --replica 0", status.Errors);
        await cluster.SucceedAsync("cluster", "confirm-promotion", "--slot", "1", "--accept-loss");
        Assert.Equal("v", await cluster.GetAsync("kept"));
        Assert.Equal(2, (await cluster.ReadRecordAsync()).Configuration.Epoch);
        await cluster.SucceedAsync("cluster", "refill", "--slot", "0");

        Task IsUnprovedAsync(int slot) => Eventually.ReachedAsync(
            () => cluster.ProblemOfAsync(slot), static problem => problem?.Contains("cannot show whether") == true);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_salvage_during_a_rejoin_takes_the_claimed_database_and_the_former_primary()
    {
        await using var scope = new TestScope();
        await using var cluster = await StartAsync(product);
        await cluster.PromoteAsync(await cluster[1].CopyFilesAsync());
        await cluster[2].Server.KillAsync();
        await cluster.PutAsync("only", "v");
        await cluster[2].Server.RestartAsync();
        await cluster.RejoinedAsync(2, former: Guid.Empty);
        cluster.Switch(1);
        using var tables = cluster.TablesOf(1);
        var found = (await tables.ExamineAsync(default))!;
        await tables.ClaimAsync(found.Incarnation, RejoinRules.ClaimOf(found, Guid.NewGuid()), default);
        await SalvageAsync(warns: false, 1, 2);

        using var interrupted = cluster.NewRejoiner(static (_, _) => throw new OperationCanceledException());
        await Assert.ThrowsAsync<OperationCanceledException>(() => RunAsync(interrupted));
        await cluster.AcceptorOf(2).ConfigureAsync((await cluster.ReadRecordAsync()).Configuration, default);
        await cluster[0].Server.KillAsync();

        Assert.DoesNotContain("\"only\"", await SalvageAsync(warns: false, 1, 2), StringComparison.Ordinal);
        Assert.Contains("\"only\"", await SalvageAsync(warns: true, 3, 2), StringComparison.Ordinal);
        Assert.Contains("\"only\"", await SalvageAsync(warns: false, 3, 2, 1), StringComparison.Ordinal);

        async Task<string> SalvageAsync(bool warns, params int[] servers)
        {
            var file = Path.Combine(scope.NewFolder(), "salvaged.jsonl");
            var from = servers.SelectMany(one => new[] { "--from", cluster[one].ConnectionString(Database) });
            var result = await Cli.RunAsync(["salvage", file, .. from]);
            Assert.True(File.Exists(file), result.ToString());
            Assert.Equal(warns, result.Text.Contains("from before a rejoin", StringComparison.Ordinal));
            return await File.ReadAllTextAsync(file);
        }
    }

    /// <summary>For MariaDB and MySQL. A dump has the triggers, but neither their account nor its rights.</summary>
    private protected async Task RejoinWithBrokenTriggersAsync(string loss)
    {
        await using var cluster = await StartAsync(product);
        await cluster.SucceedAsync("cluster", "change-log", "on");
        await cluster.PromoteAsync(await cluster[1].CopyFilesAsync());
        await cluster[3].QueryAsync($"{loss}; SET GLOBAL log_bin_trust_function_creators = 1");
        await cluster.PutAsync("later", "v");
        cluster.Switch(1);
        await cluster[3].Server.KillAsync();
        using var rejoiner = cluster.NewRejoiner();
        await Eventually.ReachedAsync(
            async () => (await Record.ExceptionAsync(() => rejoiner.RunAsync(default)))?.Message,
            static problem => problem?.Contains("give the silos TRIGGER", StringComparison.Ordinal) == true);

        await cluster[1].QueryAsync($"GRANT TRIGGER ON {Database}.* TO silo@localhost");
        await RunAsync(rejoiner);

        await cluster.RejoinedAsync(1, former: Guid.Empty);
        Assert.Matches("^(Replica . at .*: on\n){3}", (await cluster.SucceedAsync("cluster", "change-log")).Text);
        Assert.Equal(1, await cluster[1].CountAsync("caspaxos_change WHERE register_key = 'later'", Database));
    }

    /// <summary>Repeats the job as a silo does. After a restart, a request may meet a broken connection.</summary>
    internal static Task RunAsync(Registers.Rejoining.Rejoiner rejoiner) => Eventually.ReachedAsync(
        async () =>
        {
            try
            {
                await rejoiner.RunAsync(default);
                return null;
            }
            catch (ClusterException waits)
            {
                return waits.Message;
            }
        },
        static problem => problem is null);

    /// <summary>Returns when the job of a silo gives a reason why it waits.</summary>
    private protected static Task WaitsAsync(IServiceProvider silo, string reason) => Eventually.ReachedAsync(
        () => Task.FromResult(Array.Find(JobRunner.Of(silo).Describe(), static job => job.Name == "rejoin")?.LastError),
        error => error?.Contains(reason, StringComparison.Ordinal) == true);

    private static Task<ScanPage> ListAsync(FailoverServers cluster, int slot) => cluster.AcceptorOf(slot).ScanAsync(
        new(cluster.Client.Configuration.Epoch, "", new RegisterKey("a"), Limit: 100) { WithValues = true }, default);

    /// <summary>Without a later mark, MySQL's dump counts as a restart.</summary>
    private static async Task<bool> IsMarkKnownAsync(FailoverServers cluster)
    {
        var store = DatabaseStores.Of(cluster.AddressOf(1), 1, PatientOptions.Acceptors);
        var before = (await store.ProbeAsync(default)).Opening!.Marks;
        using var witness = cluster.TablesOf(0);
        await cluster.PutAsync("k0", "marked");
        await Task.Delay(TimeSpan.FromSeconds(1.5));
        var known = await witness.RecallAsync(cluster.Client.Configuration.Incarnations[1], default);
        return Openings.FindForgotten(before, known) is not null;
    }
}

public sealed class RejoinOnPostgres() : RejoinSuite(DatabaseProduct.Postgres)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task No_replica_rejoins_while_a_silo_runs_that_could_not_object()
    {
        await using var cluster = await StartAsync(DatabaseProduct.Postgres);
        await cluster[1].PromoteAsync();

        var silo = await cluster.StartSiloAsync(
            configure: static one => one.Services.AddSingleton<IGrainPropertiesProvider>(new LastReleaseLabel()));

        await WaitsAsync(silo, "is not known to run release 0.9");
        Assert.Equal(1, (await cluster.ReadRecordAsync()).Configuration.Epoch);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_database_of_an_earlier_release_rejoins_after_its_script_has_run()
    {
        await using var cluster = await StartAsync(DatabaseProduct.Postgres);
        await cluster[1].QueryAsync(
            """
            DROP TABLE caspaxos.rejoin;
            DROP FUNCTION caspaxos.rejoin_start, caspaxos.rejoin_state, caspaxos.rejoin_recall, caspaxos.rejoin_claim,
                caspaxos.rejoin_admit, caspaxos.rejoin_scan, caspaxos.rejoin_write, caspaxos.rejoin_finish,
                caspaxos.rejoin_read
            """,
            Database);
        using var rejoiner = cluster.NewRejoiner();
        await rejoiner.RunAsync(default);
        await cluster[1].PromoteAsync();
        var script = await File.ReadAllTextAsync(Checkout.PathOf("sql/postgres/rejoin.sql"));

        var refusal = await Assert.ThrowsAsync<ClusterException>(() => rejoiner.RunAsync(default));
        await cluster[1].QueryAsync(script + script, Database);
        await RunAsync(rejoiner);

        Assert.Contains("sql/postgres/rejoin.sql", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(2, cluster.Client.Configuration.Epoch);
        Assert.Equal(6, await cluster[1].QueryAsync("SELECT format_version FROM caspaxos.identity", Database));
        Assert.Equal(0, await cluster[1].CountAsync(
            "pg_proc WHERE proname LIKE 'rejoin%' AND has_function_privilege('caspaxos_acceptor', oid, 'EXECUTE')",
            Database));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_second_promotion_after_the_fence_needs_no_operator()
    {
        await using var cluster = await StartAsync(DatabaseProduct.Postgres);
        var before = cluster.Client.Configuration.Incarnations;
        await cluster[2].Server.KillAsync();
        await cluster.PutAsync("not in 2", "v");
        await cluster[2].Server.RestartAsync();
        await cluster.RejoinedAsync(2, former: Guid.Empty);
        await cluster[0].PromoteAsync();
        using var interrupted = cluster.NewRejoiner(static (_, _) => throw new OperationCanceledException());
        await Assert.ThrowsAsync<OperationCanceledException>(() => RunAsync(interrupted));
        await new HealingCommands(cluster.Client).SwitchAsync(on: true, by: null, default);
        var standby = await cluster[1].CopyFilesAsync();
        await cluster.PutAsync("only in 2", "v");
        await cluster.PromoteAsync(standby);

        cluster.Switch(1);
        await cluster[3].Server.KillAsync();
        using var rejoiner = cluster.NewRejoiner();
        await RunAsync(rejoiner);
        await cluster.RejoinedAsync(1, before[1]);
        await cluster.PutAsync("meanwhile", "v");
        await RunAsync(rejoiner);
        await cluster.RejoinedAsync(0, before[0]);

        await cluster[2].Server.KillAsync();
        Assert.Equal(3, (await cluster.ReadRecordAsync()).Configuration.Epoch);
        Assert.Equal("v", await cluster.GetAsync("not in 2"));
        Assert.Equal("v", await cluster.GetAsync("only in 2"));
        Assert.Equal("v", await cluster.GetAsync("meanwhile"));
    }

    /// <summary>Gives a silo the manifest of release 0.8.</summary>
    private sealed class LastReleaseLabel : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties) =>
            properties.Remove("caspaxos.rejoin");
    }
}

[Trait("Category", "Slow")]
public sealed class RejoinOnMariaDb() : RejoinSuite(DatabaseProduct.MariaDb)
{
    [Fact]
    public Task A_dump_rejoins_without_the_account_of_its_triggers() =>
        RejoinWithBrokenTriggersAsync("DROP USER caspaxos_log");
}

[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class RejoinOnMySql() : RejoinSuite(DatabaseProduct.MySql)
{
    [Fact]
    public Task A_dump_rejoins_without_the_rights_of_its_triggers() =>
        RejoinWithBrokenTriggersAsync("REVOKE ALL PRIVILEGES, GRANT OPTION FROM caspaxos_log");
}
