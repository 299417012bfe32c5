using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace CasPaxos.Client.Tests;

/// <summary>An application leaves the tables that Orleans' own providers have filled, and misses nothing.</summary>
public sealed class WholeImportTests
{
    /// <summary>The table and the queries of Orleans' reminders on MariaDB.</summary>
    private const string MariaDbReminders = """
        CREATE TABLE OrleansRemindersTable (
            ServiceId NVARCHAR(150), GrainId VARCHAR(150), ReminderName NVARCHAR(150), StartTime DATETIME,
            Period BIGINT, GrainHash INT, Version INT, PRIMARY KEY (ServiceId, GrainId, ReminderName));
        INSERT INTO OrleansQuery VALUES ('UpsertReminderRowKey', '
            INSERT INTO OrleansRemindersTable
            VALUES (@ServiceId, @GrainId, @ReminderName, @StartTime, @Period, @GrainHash, 0);
            SELECT 0 AS Version');
        INSERT INTO OrleansQuery
        SELECT name, CONCAT(verb, ' FROM OrleansRemindersTable WHERE ServiceId = @ServiceId AND ', test) FROM (
            SELECT 'ReadReminderRowsKey' name, 'SELECT *' verb, 'GrainId = @GrainId' test
            UNION SELECT 'ReadReminderRowKey', 'SELECT *', 'GrainId = @GrainId AND ReminderName = @ReminderName'
            UNION SELECT 'ReadRangeRows1Key', 'SELECT *', 'GrainHash > @BeginHash AND GrainHash <= @EndHash'
            UNION SELECT 'ReadRangeRows2Key', 'SELECT *', '(GrainHash > @BeginHash OR GrainHash <= @EndHash)'
            UNION SELECT 'DeleteReminderRowKey', 'DELETE', 'GrainId = @GrainId AND ReminderName = @ReminderName'
            UNION SELECT 'DeleteReminderRowsKey', 'DELETE', 'TRUE') AS queries;
        """;

    private static readonly string[] Mappings =
    [
        "--state", "state=purchase:guid:Purchase", "--state", "state=buyer:guid:List[String]",
        "--state", "tariff=tariff:integer", "--state", "town=postcode:string/5",
        "--state", "note=integernote:integer:*", "--state", "note=guidcompoundnote:guid+string:*",
        "--hasher", "default", "--hasher", "town=orleans3",
    ];

    private readonly Guid[] _ids = [.. Enumerable.Range(0, 6).Select(static _ => Guid.NewGuid())];

    [Fact]
    [Trait("Category", "Long")]
    public async Task Every_grain_finds_what_it_had_on_PostgreSQL()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var cluster = await PostgresTestCluster.ShareAsync(slots: 1);
        var old = await SharedServers.NewPostgresDatabaseAsync();
        foreach (var script in (string[])["bench/orleans/reminders.sql", "sql/orleans-storage/postgresql.sql"])
        {
            await AdoNetSource.RunAsync(old, await File.ReadAllTextAsync(Checkout.PathOf(script.Split('/'))));
        }

        await FillAsync("Npgsql", old);
        await MoveAsync(await ReadOldAsync("Npgsql", old), old, cluster.ConnectionStrings[0]);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Every_grain_finds_what_it_had_on_MariaDB_also_from_a_column_of_JSON()
    {
        Skip.For(MariaDbServer.SkipReason);
        var server = await SharedServers.MariaDbAsync();
        await server.CreateStorageAsync("old");
        await server.ExecuteAsync(MariaDbReminders, "old");
        var (old, replica) = (server.ConnectionString("old"), await server.CreateReplicaAsync("replica"));
        Assert.Equal(0, (await RunAsync(replica, "init")).ExitCode);

        await FillAsync(MariaDbServer.Invariant, old);
        var expected = await ReadOldAsync(MariaDbServer.Invariant, old);
        await server.ExecuteAsync("ALTER TABLE OrleansStorage MODIFY PayloadBinary JSON", "old");
        await MoveAsync(expected, $"Invariant={MariaDbServer.Invariant};{old}", replica);
    }

    private static Task<CliResult> RunAsync(string replica, params string[] arguments) =>
        Cli.RunAsync([.. arguments, "--direct", replica, "--timeout", "60"]);

    private static Task<InProcessTestCluster> StartOldAsync(string invariant, string database, bool isFormer = false) =>
        AdoNetSource.StartSiloAsync(silo =>
        {
            silo.AddMemoryStreams(BuyerGrain.Streams).UseAdoNetReminderService(options =>
            {
                options.Invariant = invariant;
                options.ConnectionString = database;
            });
            foreach (var name in (string[])["Default", "PubSubStore", "towns"])
            {
                silo.AddAdoNetGrainStorage(name, (AdoNetGrainStorageOptions options) =>
                {
                    options.Invariant = invariant;
                    options.ConnectionString = database;
                    if (isFormer || name == "towns")
                    {
                        options.UseOrleans3CompatibleHasher();
                    }
                });
            }
        });

    private async Task MoveAsync(List<string> expected, string source, string replica)
    {
        string[] import = ["import-adonet", "--json", "--from", source];
        var stranger = await RunAsync(replica, [.. import, .. Mappings, "--service-id", "shop"]);
        var careless = await RunAsync(
            replica, [.. import, "--state", "tariff=tariff:integer", "--skip-unmapped", "--skip-reminders"]);

        // Nodes run during an import, so grains may be active without their states.
        await using var silo = await AdoNetSource.StartSiloAsync(silo =>
        {
            silo.AddMemoryStreams(BuyerGrain.Streams).UseCasPaxosReminders(options =>
            {
                options.ConnectionStrings.Add(replica);
                options.Timeout = TimeSpan.FromSeconds(30); // For a busy machine.
            });
            silo.AddCasPaxos(options => options.Slots.Add(new() { ConnectionString = replica }));
            foreach (var name in (string[])["Default", "PubSubStore", "towns"])
            {
                silo.AddCasPaxosGrainStorage(name, options => options.Timeout = TimeSpan.FromSeconds(30));
            }
        });
        Assert.NotEqual(expected, await ReadAsync(silo));

        // Its membership is kept elsewhere, so only its declared classes show that it has run.
        await Eventually.ReachedAsync(
            () => RunAsync(replica, [.. import, "--state", "tariff=unknown:integer", "--dry-run"]),
            static result => $"{result}".Contains("The silos have no grain type", StringComparison.Ordinal));

        var imported = await RunAsync(replica, [.. import, .. Mappings]);
        var again = await RunAsync(replica, [.. import, .. Mappings]);

        Assert.Equal((2, 2, "0"), (stranger.ExitCode, careless.ExitCode, careless.Field("created")));
        Assert.Contains($"'{AdoNetSource.Service}'", stranger.Errors);
        Assert.True(imported.ExitCode == 0, imported.ToString());
        Assert.Equal(("3", imported.Field("created")), (imported.Field("outdated"), again.Field("same")));
        Assert.Equal(3, again.Json.GetProperty("reminders").GetProperty("same").GetInt32());
        await Eventually.ReachedAsync(() => ReadAsync(silo), found => found.SequenceEqual(expected));
    }

    private async Task FillAsync(string invariant, string database)
    {
        await using (var former = await StartOldAsync(invariant, database, isFormer: true))
        {
            await Task.WhenAll(Enumerable.Range(0, 3).Select(
                key => former.Client.GetGrain<ITariffGrain>(key).SetAsync("outdated")));
        }

        // The first grain has only its outdated row, which it does not see.
        await using var silo = await StartOldAsync(invariant, database);
        await Task.WhenAll(ListGrains(silo).Skip(1).Select(static one => one.SetAsync($"of {one.GetGrainId()}")));
        await Task.WhenAll(ListGrains(silo).OfType<IBuyerGrain>().Select(static one => one.FollowAsync()));
        await Task.WhenAll(ListNotes(silo).Select(static one => one.SetAsync(AdoNetSource.TextOf(one))));
        await ListNotes(silo).First().ClearAsync();
    }

    private async Task<List<string>> ReadOldAsync(string invariant, string database)
    {
        await using var silo = await StartOldAsync(invariant, database);
        var found = await ReadAsync(silo);
        Assert.Equal(ListGrains(silo).Count() - 1, found.Count(static one => one.Contains(" has of ")));
        Assert.Equal(3 * 2, found.Count(static one => one.Contains(" follows ")));
        return found;
    }

    private async Task<List<string>> ReadAsync(InProcessTestCluster silo)
    {
        var reminders = await silo.Silos[0].ServiceProvider.GetRequiredService<IReminderTable>().ReadRows(0, 0);
        List<string> found = [.. reminders.Reminders.Select(static one => FormattableString.Invariant(
            $"{one.GrainId} {one.ReminderName} {one.StartAt:O} {one.Period} {one.ETag}")).Order()];
        foreach (var grain in ListGrains(silo))
        {
            found.Add($"{grain.GetGrainId()} has {await grain.GetAsync()}");
            found.AddRange((grain is IBuyerGrain buyer ? await buyer.ListFollowedAsync() : [])
                .Select(one => $"{grain.GetGrainId()} follows {one}"));
        }

        foreach (var note in ListNotes(silo))
        {
            found.Add($"{note.GetGrainId()} {await note.GetAsync()}");
        }

        return found;
    }

    private static IEnumerable<INoteGrain> ListNotes(InProcessTestCluster silo) =>
        AdoNetSource.Notes(silo.Client).Where(static note => note is IIntegerNoteGrain or IGuidCompoundNoteGrain);

    private IEnumerable<IMovedGrain> ListGrains(InProcessTestCluster silo) =>
    [
        .. Enumerable.Range(0, 4).Select(key => silo.Client.GetGrain<ITariffGrain>(key)),
        .. _ids[..3].Select(id => silo.Client.GetGrain<IPurchaseGrain>(id)),
        .. _ids[3..].Select(id => silo.Client.GetGrain<IBuyerGrain>(id)),
        .. ((string[])["01234", "00007", "99999", "SW1A 1AA"]).Select(key => silo.Client.GetGrain<IPostcodeGrain>(key)),
    ];
}
