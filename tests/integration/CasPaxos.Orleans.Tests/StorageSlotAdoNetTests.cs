using CasPaxos.Acceptors;
using CasPaxos.Testing.Acceptors;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Orleans.Tests;

/// <summary>The checks of the database behind Orleans' ADO.NET storage, before it may hold a slot.</summary>
[Collection(StorageServer.Collection)]
public sealed class StorageSlotAdoNetTests(StorageServer shared) : IDisposable
{
    private const string DropKey = "DROP INDEX orleansstorage_record";
    private const string Names =
        "grainidhash, graintypehash, grainidn0, grainidn1, graintypestring, grainidextensionstring, serviceid";

    private readonly List<IHost> _hosts = [];

    public void Dispose() => _hosts.ForEach(host => host.Dispose());

    [Fact]
    public async Task A_table_without_a_unique_key_is_refused_with_what_to_run_and_taken_once_that_was_run() // T-O2
    {
        StorageServer.Need();
        var database = await shared.NewStorageDatabaseAsync();
        var options = StorageSlotHost.Options(StorageSlotHost.Name);
        await StorageSlotHost.InitializeAsync(Host(database), options);
        await StorageServer.RunAsync(database, DropKey);

        var opening = await Assert.ThrowsAsync<SlotStoreException>(
            () => StorageSlotHost.OpenAsync(Host(database), options));
        var init = await Assert.ThrowsAsync<SlotStoreException>(
            () => StorageSlotHost.InitializeAsync(Host(database), StorageSlotHost.Options(StorageSlotHost.Name)));
        await StorageServer.RunAsync(database, StorageServer.Script());
        var opened = await StorageSlotHost.OpenAsync(Host(database), options);

        Assert.All([opening, init], failure =>
        {
            Assert.Contains("unique key", failure.Message, StringComparison.Ordinal);
            Assert.Contains("sql/orleans-storage/postgresql.sql", failure.Message, StringComparison.Ordinal);
            Assert.False(failure.MayPass);
        });
        Assert.Empty(opened.Warnings);
    }

    [Theory]
    [InlineData($"CREATE UNIQUE INDEX i ON orleansstorage ({Names})", true)]
    [InlineData($"CREATE UNIQUE INDEX i ON orleansstorage ({Names}) NULLS NOT DISTINCT", true)]
    [InlineData($"ALTER TABLE orleansstorage ADD UNIQUE ({Names})", true)]
    [InlineData($"CREATE INDEX i ON orleansstorage ({Names})", false)]
    [InlineData($"CREATE UNIQUE INDEX i ON orleansstorage ({Names}, version)", false)]
    [InlineData($"CREATE UNIQUE INDEX i ON orleansstorage ({Names}) WHERE version > 1", false)]
    [InlineData($"CREATE UNIQUE INDEX i ON orleansstorage (grainidhash, md5(grainidextensionstring))", false)]
    [InlineData($"ALTER TABLE orleansstorage ADD UNIQUE ({Names}) DEFERRABLE INITIALLY DEFERRED", false)]
    [Trait("Category", "Slow")]
    public async Task Only_a_key_that_holds_at_once_and_for_every_record_will_do(string key, bool will)
    {
        StorageServer.Need();
        var database = await shared.NewStorageDatabaseAsync();
        await StorageServer.RunAsync(database, $"{DropKey}; {key}");
        var init = () => StorageSlotHost.InitializeAsync(Host(database), StorageSlotHost.Options(StorageSlotHost.Name));

        if (will)
        {
            await init();
        }
        else
        {
            var failure = await Assert.ThrowsAsync<SlotStoreException>(init);
            Assert.Contains("unique key", failure.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Without_the_key_two_first_writers_both_win() // This is T-O2 itself, and the reason for the check.
    {
        StorageServer.Need();
        var database = await shared.NewStorageDatabaseAsync();
        var options = StorageSlotHost.Options(StorageSlotHost.Name);
        await StorageSlotHost.InitializeAsync(Host(database), options);
        var acceptors = new[]
        {
            await StorageSlotHost.OpenAcceptorAsync(Host(database), options),
            await StorageSlotHost.OpenAcceptorAsync(Host(database), options),
        };

        // The first write also creates the record of the marks, which must not be written twice.
        await Task.WhenAll(acceptors.Select((acceptor, i) => acceptor.AcceptAsync($"admitted/{i}", B(1), "first")));
        await StorageServer.RunAsync(database, DropKey);

        var bothWon = 0;
        for (var round = 0; round < 60; round++)
        {
            var replies = await Task.WhenAll(
                acceptors.Select((acceptor, i) => acceptor.AcceptAsync($"race/{round}", B(1), $"{i}")));
            bothWon += replies.All(reply => reply is AcceptorReply.Accepted) ? 1 : 0;
        }

        Assert.NotEqual(0, bothWon);
    }

    [Fact]
    public async Task A_database_without_the_table_is_refused_with_what_to_run()
    {
        StorageServer.Need();
        var database = await shared.NewDatabaseAsync();

        var failure = await Assert.ThrowsAsync<SlotStoreException>(
            () => StorageSlotHost.InitializeAsync(Host(database), StorageSlotHost.Options(StorageSlotHost.Name)));

        Assert.Contains("no table OrleansStorage", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_that_would_forget_what_it_confirmed_is_refused()
    {
        StorageServer.Need();
        var database = await shared.NewStorageDatabaseAsync();

        var failure = await Assert.ThrowsAsync<SlotStoreException>(() => StorageSlotHost.InitializeAsync(
            Host(database + ";Options=-c synchronous_commit=off"), StorageSlotHost.Options(StorageSlotHost.Name)));

        Assert.Contains("synchronous_commit", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Orleans_own_registration_works_and_is_refused_while_nothing_checks_it()
    {
        StorageServer.Need();
        var database = await shared.NewStorageDatabaseAsync();
        var options = StorageSlotHost.Options(StorageSlotHost.Name);
        void Add(ISiloBuilder silo) => silo.AddAdoNetGrainStorage(StorageSlotHost.Name, Point(database));

        var failure = await Assert.ThrowsAsync<SlotStoreException>(
            () => StorageSlotHost.InitializeAsync(Host(Add), options));
        var services = Host(silo =>
        {
            Add(silo);
            silo.AddCasPaxosAdoNet();
        });
        await StorageSlotHost.InitializeAsync(services, options);
        var reply = await (await StorageSlotHost.OpenAcceptorAsync(services, options)).PrepareAsync("a", B(1));

        Assert.Contains("AddCasPaxosAdoNet()", failure.Message, StringComparison.Ordinal);
        Assert.IsType<AcceptorReply.Promised>(reply);
    }

    [Fact]
    public async Task A_storage_with_a_data_source_instead_of_a_connection_string_is_checked_and_serves()
    {
        StorageServer.Need();
        await using var source = Npgsql.NpgsqlDataSource.Create(await shared.NewStorageDatabaseAsync());
        var services = Host(silo => silo.AddCasPaxosAdoNetSlot(
            StorageSlotHost.Name, options => (options.Invariant, options.DataSource) = ("Npgsql", source)));
        var options = StorageSlotHost.Options(StorageSlotHost.Name);

        await StorageSlotHost.InitializeAsync(services, options);
        var reply = await (await StorageSlotHost.OpenAcceptorAsync(services, options)).PrepareAsync("a", B(1));

        Assert.IsType<AcceptorReply.Promised>(reply);
    }

    [Fact]
    public async Task Two_slots_on_one_server_are_refused_unless_that_is_allowed() // T-O5
    {
        StorageServer.Need();
        var databases = new[] { await shared.NewStorageDatabaseAsync(), await shared.NewStorageDatabaseAsync() };
        var options = StorageSlotHost.Options("0", "1");
        var services = Host(silo =>
        {
            silo.AddCasPaxosAdoNetSlot("0", Point(databases[0]));
            silo.AddCasPaxosAdoNetSlot("1", Point(databases[1]));
        });

        var failure = await Assert.ThrowsAsync<SlotStoreException>(
            () => StorageSlotHost.InitializeAsync(services, options));
        options.AllowSharedServer = true;
        await StorageSlotHost.InitializeAsync(services, options);

        Assert.Contains("system_identifier", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silo_whose_slots_table_has_no_unique_key_does_not_start()
    {
        StorageServer.Need();
        var database = await shared.NewStorageDatabaseAsync();
        await StorageServer.RunAsync(database, DropKey);

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => StorageSlotHost.StartAsync(1, (silo, _) => silo
            .AddCasPaxosAdoNetSlot(StorageSlotHost.Name, Point(database))
            .AddCasPaxos(options => options.Slots.Add(
                new CasPaxosSlotOptions { GrainStorage = StorageSlotHost.Name, Incarnation = Guid.NewGuid() }))));

        Assert.Contains("unique key", failure.ToString(), StringComparison.Ordinal);
    }

    private static Action<AdoNetGrainStorageOptions> Point(string database) => options =>
    {
        options.Invariant = "Npgsql";
        options.ConnectionString = database;
    };

    private IServiceProvider Host(string database) =>
        Host(silo => silo.AddCasPaxosAdoNetSlot(StorageSlotHost.Name, Point(database)));

    private IServiceProvider Host(Action<ISiloBuilder> configure)
    {
        _hosts.Add(StorageSlotHost.Build(configure));
        return _hosts[^1].Services;
    }
}
