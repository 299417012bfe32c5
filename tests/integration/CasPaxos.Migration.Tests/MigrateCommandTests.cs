using System.Diagnostics;
using CasPaxos.Postgres;
using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Migration.Tests;

[Collection(SampleServer.Name)]
public sealed class MigrateCommandTests(SampleServer samples)
{
    private const string IsReminder = "substr(key, 1, 10) = 'reminders/'";
    private const string ForgetReminders = // The setting switches off the trigger that forbids this.
        $"SET LOCAL session_replication_role = replica; DELETE FROM caspaxos.register WHERE {IsReminder}";

    private const string Waits = "SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted)";

    [Fact]
    public async Task A_dry_run_reports_rows_and_damage_and_changes_nothing()
    {
        var sample = await samples.LoadAsync(Sample.First, "postgres");
        await sample.ExecuteAsync(1, "UPDATE caspaxos.register SET value = substr(value, 1, 9) WHERE key = 'greeting'");
        var before = await sample.DigestAsync();

        var result = (await sample.RunAsync("migrate", "--dry-run", "--json")).Ends(9, "hold no record");

        var slot = result.Json.GetProperty("databases")[1];
        var rows = await sample.ExecuteAsync(1, "SELECT count(*) FROM caspaxos.register");
        Assert.Equal(rows, slot.GetProperty("rows").GetInt64());
        Assert.Equal(1, slot.GetProperty("damaged").GetInt32());
        Assert.Equal(2, slot.GetProperty("grainsWithReminders").GetInt32());
        Assert.Equal(before, await sample.DigestAsync());
    }

    [Fact]
    public async Task Registers_under_a_new_prefix_are_refused_while_the_old_version_can_move_them()
    {
        var sample = await samples.LoadAsync(Sample.First, "postgres");
        await sample.ExecuteAsync(0, "UPDATE caspaxos.register SET key = 'directory/mine' WHERE key = 'greeting'");
        await sample.ExecuteAsync(1, "UPDATE caspaxos.register SET key = 'coordination/own' WHERE key = 'empty'");
        var before = await sample.DigestAsync();

        (await sample.RunAsync("migrate")).Ends(2, "such as 'directory/mine'");

        Assert.Equal(before, await sample.DigestAsync());
        (await sample.RunAsync([1, 2], "migrate")).Ends(0, "The migration is complete.");
        (await sample.RunAsync("migrate")).Ends(9, "such as 'directory/mine'");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task What_would_be_unsafe_is_refused_and_changes_nothing()
    {
        var sample = await samples.LoadAsync(Sample.First, "postgres");
        var other = await samples.LoadAsync(Sample.First, "mixed");
        await using var scope = new TestScope();
        var login = new NpgsqlConnectionStringBuilder(await samples.Server.CreateLoginAsync("application"));
        await samples.Server.ExecuteAsync("GRANT caspaxos_acceptor TO application");
        var application = sample with { Login = $";Username=application;Password={login.Password}" };
        var before = await sample.DigestAsync();

        await using (var silo = new NpgsqlConnection($"{sample.ConnectionString(2)};Pooling=false;Application Name=x"))
        {
            await silo.OpenAsync();
            await ExecuteAsync(silo, "SELECT * FROM caspaxos.describe()");
            (await sample.RunAsync("migrate")).Ends(2, "Stop all silos");
        }

        (await application.RunAsync("migrate")).Ends(2, "belong to the login 'postgres'");
        (await sample.RunAsync([0], "migrate")).Ends(2, "is no quorum");
        (await sample.RunAsync([0, 1, 1], "migrate")).Ends(2, "the same database");
        (await sample.RunAsync([0, 1], "migrate", "--direct", other.ConnectionString(0))).Ends(2, "one cluster at a");
        (await sample.RunAsync([0, 1], "migrate", "--direct", $"{sample.ConnectionString(2)};Port={scope.NextPort()}"))
            .Ends(4, "leave it out");
        await sample.ExecuteAsync(2, "CREATE SCHEMA caspaxos_format_1"); // Only the last switch fails.
        (await sample.RunAsync("migrate")).Ends(2, "already exists");
        Assert.Equal(before, await sample.DigestAsync());

        await sample.ExecuteAsync(1, @"UPDATE caspaxos.register SET key = '\000configuration' WHERE key = 'empty'");
        (await sample.RunAsync("migrate")).Ends(2, "belong to the cluster itself");
        await sample.ExecuteAsync(0, "UPDATE caspaxos.identity SET system_identifier = 1");
        (await sample.RunAsync("migrate")).Ends(2, "it is a copy");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_migration_that_is_killed_at_each_step_serves_nobody_and_can_be_repeated()
    {
        var sample = await samples.LoadAsync(Sample.First, "postgres");

        await KillAsync(sample, "caspaxos.register"); // In the switch.
        await KillAsync(sample, locked: null, "SELECT count(*) > 2 FROM caspaxos.register WHERE " +
            "to_regnamespace('caspaxos_format_1') IS NOT NULL"); // Between two pages.
        Assert.Equal(false, await sample.ExecuteAsync(1, "SELECT complete FROM caspaxos.identity"));

        // The reminders of a grain are created, but no slot can delete its old register.
        await Task.WhenAll(Sample.Slots.Select(slot => sample.ExecuteAsync(slot, """
            CREATE FUNCTION public.stall() RETURNS trigger LANGUAGE plpgsql AS
            $$ BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN NEW; END $$;
            CREATE TRIGGER stall BEFORE UPDATE ON caspaxos.register FOR EACH ROW
            WHEN (substr(NEW.key, 1, 10) = 'reminders/' AND substr(NEW.value, 2, 1) = '\x02'
                  AND substr(OLD.value, 2, 1) = '\x01') EXECUTE FUNCTION public.stall()
            """)));
        await KillAsync(sample, locked: "");
        await KillAsync(sample, "caspaxos_format_1.identity"); // Slot 0 is finished.
        Assert.Equal(6, await sample.ExecuteAsync(0, "SELECT format_version FROM caspaxos.describe()"));

        (await sample.RunAsync("migrate")).Ends(0, "The migration is complete.");
        (await sample.RunAsync("migrate")).Ends(0, "There is nothing to migrate.");
        await using var silo = await SampleSilo.StartAsync(sample);
        await silo.HasRegistersAsync();
        await silo.HasRemindersAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_silo_that_connects_after_the_first_check_stops_the_migration_before_it_could_write()
    {
        var sample = await samples.LoadAsync(Sample.First, "postgres");
        await using var delay = new NpgsqlConnection($"{sample.ConnectionString(0)};Pooling=false");
        await using var silo = new NpgsqlConnection($"{sample.ConnectionString(2)};Pooling=false");
        await Task.WhenAll(delay.OpenAsync(), silo.OpenAsync());
        await ExecuteAsync(delay, "BEGIN; LOCK TABLE caspaxos.register IN ACCESS SHARE MODE");
        var migration = sample.RunAsync("migrate");
        await Eventually.HoldsAsync(async () => migration.IsCompleted || await sample.ExecuteAsync(0, Waits) is true);

        await ExecuteAsync(silo, "SELECT * FROM caspaxos.describe()");
        await ExecuteAsync(delay, "COMMIT");

        (await migration).Ends(6, "Stop all silos");
        var refused = await Assert.ThrowsAsync<PostgresException>(() => ExecuteAsync(
            silo, "SELECT caspaxos.read(incarnation, 1, ARRAY['greeting'::bytea]) FROM caspaxos.identity"));
        Assert.Equal("CP001", refused.SqlState);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_slot_that_was_left_out_is_migrated_while_the_silos_run()
    {
        var sample = await samples.LoadAsync(Sample.First, "postgres");
        (await sample.RunAsync([1, 2], "migrate")).Ends(0, "Only 2 of 3 replicas are named");
        await using var silo = await SampleSilo.StartAsync(sample);
        await silo.HasAsync("minority", "first");
        await silo.HasRemindersAsync(); // Removes one, which slot 0 still has in format 1.

        (await sample.RunAsync("migrate")).Ends(0, "Reminders moved: 0.");

        (await sample.RunAsync([0], "verify", "--repair")).Ends(0); // Finds the others by their addresses.
        await samples.Server.ExecuteAsync(
            $"ALTER DATABASE {sample.Database(1)} ALLOW_CONNECTIONS false; " +
            $"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{sample.Database(1)}'");
        await Eventually.HoldsAsync(
            async () => await Registers.RegisterOperations.GetAsync(silo.Registers, new("empty")) is Outcome.Applied);
        await silo.HasRegistersAsync();
        Assert.Equal(2, (await sample.RunAsync([0, 2], "list", "--prefix", "reminders/")).Text.Count(c => c == '\n'));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task One_database_is_migrated_alone_if_the_others_are_said_to_be_in_grain_storage()
    {
        var sample = await samples.LoadAsync(Sample.First, "mixed");

        (await sample.RunAsync([1], "migrate", "--others-in-grain-storage")).Ends(9, "Reminders are not converted");

        // Slot 0 is still refused, so the other two must agree on the configuration.
        await using var silo = await SampleSilo.StartAsync(sample);
        await silo.HasRegistersAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Reminders_that_only_the_first_of_two_runs_could_see_are_converted_by_the_second()
    {
        var sample = await samples.LoadAsync(Sample.First, "mixed");
        await sample.ExecuteAsync(0, ForgetReminders);
        (await sample.RunAsync([1], "migrate", "--others-in-grain-storage")).Ends(9, "Reminders are not converted");

        var second = await sample.RunAsync([0, 1], "migrate", "--others-in-grain-storage");

        second.Ends(0, "Reminders moved: 3.");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Reminders_that_only_a_slot_which_was_left_out_has_accepted_never_appear()
    {
        var sample = await samples.LoadAsync(Sample.First, "postgres");
        await sample.ExecuteAsync(2, ForgetReminders);
        await sample.ExecuteAsync(
            1,
            $"UPDATE caspaxos.register SET value = '', accepted_counter = 0, accepted_proposer = '{Guid.Empty}' " +
            $"WHERE {IsReminder}");
        (await sample.RunAsync([1, 2], "migrate")).Ends(0, "Reminders moved: 0.");

        (await sample.RunAsync("migrate")).Ends(0, "Reminders moved: 0.");
    }

    /// <summary>Runs the command until a condition holds, kills it, and checks that nothing serves.</summary>
    /// <param name="sample">The cluster.</param>
    /// <param name="locked">A table to lock in slot 1; empty for advisory lock 1 in all slots; or null.</param>
    /// <param name="condition">A query for slot 1.</param>
    private static async Task KillAsync(Sample sample, string? locked, string condition = Waits)
    {
        var holders = Sample.Slots
            .Select(slot => new NpgsqlConnection($"{sample.ConnectionString(slot)};Pooling=false")).ToList();
        foreach (var (slot, holder) in holders.Index())
        {
            await holder.OpenAsync();
            await ExecuteAsync(holder, locked is "" ? "SELECT pg_advisory_lock(1)"
                : locked is not null && slot == 1 ? $"BEGIN; LOCK TABLE {locked} IN ACCESS SHARE MODE"
                : "SELECT");
        }

        string[] rate = locked is null ? ["--rate", "1"] : [];
        var program = Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll");
        using var command = Process.Start(
            new ProcessStartInfo("dotnet", ["exec", program, "migrate", .. rate, .. sample.Direct(Sample.Slots)])
            {
                RedirectStandardError = true,
            })!;
        var errors = command.StandardError.ReadToEndAsync();
        try
        {
            await Eventually.HoldsAsync(
                async () => command.HasExited || await sample.ExecuteAsync(1, condition) is true);
            Assert.False(command.HasExited, command.HasExited ? await errors : null);
        }
        finally
        {
            command.Kill();
            await command.WaitForExitAsync();

            // The server would otherwise finish the statements that wait.
            await sample.ExecuteAsync(1, "SELECT pg_terminate_backend(pid, 30000) FROM pg_locks WHERE NOT granted");
            await Task.WhenAll(holders.Select(holder => holder.DisposeAsync().AsTask()));
        }

        var refused = await Assert.ThrowsAsync<PostgresClusterException>(() => PostgresCluster.OpenAsync(
            [.. Sample.Slots.Select(sample.ConnectionString)], new() { AllowSharedServer = true }));
        Assert.Contains("caspaxos migrate", refused.Message);
    }

    private static async Task ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }
}
