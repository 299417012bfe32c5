using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Migration.Tests;

/// <summary>What b524865 has stored opens, whole.</summary>
[Collection(SampleServer.Name)]
public sealed class FirstReleaseTests(SampleServer samples)
{
    [Fact]
    public async Task Databases_are_refused_until_they_are_migrated_and_then_serve_the_same_login()
    {
        var login = new NpgsqlConnectionStringBuilder(await samples.Server.CreateLoginAsync("shop"));
        await samples.Server.ExecuteAsync("CREATE ROLE keeper; GRANT caspaxos_acceptor TO shop");
        var sample = await samples.LoadAsync(Sample.First, "postgres", owner: "keeper");
        var ofSilos = sample with { Login = $";Username=shop;Password={login.Password}" };
        const string ballots = "SELECT string_agg(concat_ws(' ', key, promised_counter, promised_proposer, " +
            "accepted_counter, accepted_proposer), ',' ORDER BY key) || (SELECT floor_counter || ' ' || " +
            "floor_proposer FROM caspaxos.identity) FROM caspaxos.register WHERE key BETWEEN 'a' AND 'q'";
        var before = await Task.WhenAll(Sample.Slots.Select(slot => sample.ExecuteAsync(slot, ballots)));
        var refused = await Assert.ThrowsAsync<PostgresClusterException>(
            () => PostgresCluster.OpenAsync(
                [.. Sample.Slots.Select(ofSilos.ConnectionString)], PatientOptions.Acceptors));

        (await sample.RunAsync("migrate")).Ends(0, "Reminders moved: 3.");

        Assert.Contains("format 1, this library reads 6. Stop the silos and run 'caspaxos migrate'", refused.Message);
        Assert.Equal(before, await Task.WhenAll(Sample.Slots.Select(slot => sample.ExecuteAsync(slot, ballots))));
        Assert.Equal(true, await sample.ExecuteAsync(0, """
            SELECT has_function_privilege('shop', p.oid, 'EXECUTE') AND p.proowner = 'keeper'::regrole
                   AND NOT pg_has_role('shop', 'caspaxos_eraser', 'USAGE')
                   AND has_database_privilege('public', current_database(), 'CONNECT')
                   AND (SELECT floor_counter > 0 FROM caspaxos.identity)
                   AND to_regnamespace('caspaxos_format_1') IS NULL
              FROM pg_proc AS p WHERE p.proname = 'erase'
            """));
        await using var silo = await SampleSilo.StartAsync(ofSilos);
        await silo.HasRegistersAsync();
        await silo.HasRemindersAsync();
        await silo.HasMembershipAsync();
        await silo.HasAsync("lagging", "second");
        await silo.HasAsync("finalized", "first");
        Assert.Matches("^(1 first|2 second)$", await silo.ReadAsync("minority") is var either
            ? $"{either.ETag.Version} {System.Text.Encoding.UTF8.GetString(either.Payload.Span)}"
            : null);
        Assert.IsType<Outcome.Applied>(await silo.Registers.CreateAsync(new("erased"), "again"u8.ToArray()));
        Assert.IsType<Outcome.Applied>(await silo.Registers.CreateAsync(new("promised"), "kept"u8.ToArray()));
    }

    [Fact]
    public async Task Slots_in_grain_storage_open_with_the_json_and_the_binary_serializer()
    {
        var sample = await samples.LoadAsync(Sample.First, "storage");

        await using var silo = await SampleSilo.StartAsync(sample);

        await silo.HasRegistersAsync(); // Each quorum of this sample needs all three slots.
        var slot = (string)(await sample.ExecuteAsync(
            0,
            "SELECT convert_from(payloadbinary, 'UTF8') FROM orleansstorage WHERE graintypestring = 'caspaxos.slot'"))!;
        Assert.Contains("\"Format\":3", slot); // Silos of b524865 refuse it.
    }

    [Fact]
    public async Task A_mixed_cluster_opens_after_its_databases_are_migrated()
    {
        var sample = await samples.LoadAsync(Sample.First, "mixed");

        (await sample.RunAsync("migrate")).Ends(0, "is a grain storage");

        await using var silo = await SampleSilo.StartAsync(sample);
        await silo.HasRemindersAsync();
        await samples.Server.ExecuteAsync(
            $"ALTER DATABASE {sample.Database(0)} ALLOW_CONNECTIONS false; " +
            $"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{sample.Database(0)}'");
        await silo.HasRegistersAsync(); // Now each quorum has the slot in grain storage.
    }
}
