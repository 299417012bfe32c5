using CasPaxos.Registers;
using CasPaxos.Registers.Slots;
using CasPaxos.Registers.Tests;
using CasPaxos.Testing;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>An operator imports from 100 ms away, while the application writes beside the databases.</summary>
public abstract class FarImportSuite(FailingServers servers) : FailureSuite(servers)
{
    [Fact]
    public async Task A_register_that_is_written_constantly_does_not_stop_the_import_of_the_others()
    {
        var far = ClientOf(await StartThreeAsync(), new() { Timeout = TimeSpan.FromSeconds(10) });
        string[] direct = [Owner, Others.ConnectionString($"{Database}_1"), Others.ConnectionString($"{Database}_2")];
        var near = ClientOf(await Scope.OpenAsync(direct), new() { Timeout = PatientOptions.Client.Timeout });
        await Imports.PutAsync(near, "s/before=old", "s/busy=old", "s/later=old");
        var file = await Imports.ExportAsync(near, "s/");
        await Imports.PutAsync(near, "s/before=new", "s/busy=new", "s/later=new");
        Ways.ForEach(static way => way.Delay = TimeSpan.FromMilliseconds(50));

        var importing = Imports.ImportAsync(far, file, new("ada", []) { Overwrite = true });
        for (var i = 0; !importing.IsCompleted; i++)
        {
            await Imports.PutAsync(near, $"s/busy={i}");
        }

        // A slow machine may leave the import a gap.
        Assert.Matches("^(2 Overwritten, 1 Conflict|3 Overwritten)$", await importing);
        Assert.All(
            await Task.WhenAll(near.GetAsync(new RegisterKey("s/before")), near.GetAsync(new RegisterKey("s/later"))),
            read => Assert.Equal("old"u8.ToArray(), Assert.IsType<Outcome.Applied>(read).Current.Payload.ToArray()));
    }

    private static RegisterClient ClientOf(OpenedCluster cluster, RegisterClientOptions options) =>
        new(cluster.Configuration, [.. cluster.Slots.Select(static slot => slot.Acceptor)], catalog: null, options);
}

[Trait("Category", "Slow")]
public sealed class FarImportOnPostgres(PostgresServers servers)
    : FarImportSuite(servers), IClassFixture<PostgresServers>;

[Trait("Category", "Slow")]
public sealed class FarImportOnMariaDb(MariaDbServers servers) : FarImportSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class FarImportOnMySql(MySqlServers84 servers) : FarImportSuite(servers), IClassFixture<MySqlServers84>;
