using CasPaxos.Acceptors;
using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Orleans.Tests;

/// <summary>One MariaDB server for all tests that need one.</summary>
public sealed class MariaDbFixture : IAsyncLifetime
{
    public const string Collection = "MariaDB";
    public const string Invariant = "MySql.Data.MySqlConnector";

    private int _databases;

    public MariaDbServer? Server { get; private set; }

    public async ValueTask InitializeAsync() =>
        Server = MariaDbServer.SkipReason is null ? await MariaDbServer.StartAsync() : null;

    public async ValueTask DisposeAsync() => await (Server?.DisposeAsync() ?? ValueTask.CompletedTask);

    /// <summary>Makes a database with this project's tables for grain states.</summary>
    public Task<string> NewDatabaseAsync()
    {
        Skip.For(MariaDbServer.SkipReason);
        return Server!.CreateStorageAsync($"storage_{Interlocked.Increment(ref _databases)}");
    }
}

[CollectionDefinition(MariaDbFixture.Collection)]
public sealed class MariaDbCollection : ICollectionFixture<MariaDbFixture>;

/// <summary>The suite with slots in Orleans' ADO.NET storage on MariaDB.</summary>
[Collection(MariaDbFixture.Collection)]
[Trait("Category", "Slow")]
public sealed class StorageMariaDbSuiteTests(MariaDbFixture shared) : StorageAdoNetSuite(MariaDbFixture.Invariant)
{
    protected override Task<string> NewDatabaseAsync() => shared.NewDatabaseAsync();
}

/// <summary>The checks of a MariaDB database, before it may hold a slot.</summary>
[Collection(MariaDbFixture.Collection)]
[Trait("Category", "Slow")]
public sealed class StorageMariaDbTests(MariaDbFixture shared) : IDisposable
{
    private const string WithoutKey = "ALTER TABLE OrleansStorage DROP PRIMARY KEY";

    private readonly CasPaxosOptions _options = StorageSlotHost.Options(StorageSlotHost.Name);
    private readonly List<IHost> _hosts = [];

    public void Dispose() => _hosts.ForEach(host => host.Dispose());

    [Theory] // T-O2
    [InlineData(WithoutKey, "no unique key")]
    [InlineData($"{WithoutKey}, ADD KEY (GrainIdHash, GrainTypeHash)", "no unique key")] // As in Orleans' script.
    [InlineData($"{WithoutKey}, ADD UNIQUE (GrainIdHash, Version)", "no unique key")]
    [InlineData($"{WithoutKey}, ADD UNIQUE (GrainIdHash), ENGINE = Aria", "the engine InnoDB")]
    [InlineData("DROP TABLE OrleansStorage", "no table OrleansStorage")]
    public async Task A_table_that_could_lose_promises_is_refused_with_what_to_run(string change, string problem)
    {
        var database = await shared.NewDatabaseAsync();
        await RunAsync(database, change);

        var failure = await Assert.ThrowsAsync<SlotStoreException>(
            () => StorageSlotHost.InitializeAsync(Host(database), _options));

        Assert.Contains(problem, failure.Message, StringComparison.Ordinal);
        Assert.Contains("sql/orleans-storage/mariadb.sql", failure.Message, StringComparison.Ordinal);
        Assert.False(failure.MayPass);
    }

    [Fact]
    public async Task A_server_that_would_forget_what_it_confirmed_is_refused()
    {
        var database = await shared.NewDatabaseAsync();
        await RunAsync(database, "SET GLOBAL innodb_flush_log_at_trx_commit = 2");
        try
        {
            var failure = await Assert.ThrowsAsync<SlotStoreException>(
                () => StorageSlotHost.InitializeAsync(Host(database), _options));

            Assert.Contains("innodb_flush_log_at_trx_commit", failure.Message, StringComparison.Ordinal);
        }
        finally
        {
            await RunAsync(database, "SET GLOBAL innodb_flush_log_at_trx_commit = 1");
        }
    }

    [Fact]
    public async Task Of_two_first_writers_one_wins_unless_the_key_is_missing() // T-O2
    {
        var database = await shared.NewDatabaseAsync();
        await StorageSlotHost.InitializeAsync(Host(database), _options);
        var acceptors = new[]
        {
            await StorageSlotHost.OpenAcceptorAsync(Host(database), _options),
            await StorageSlotHost.OpenAcceptorAsync(Host(database), _options),
        };
        await Task.WhenAll(acceptors.Select(acceptor => acceptor.ReadAsync("admitted")));

        var withKey = await RaceAsync("with");
        await RunAsync(database, WithoutKey);
        var withoutKey = await RaceAsync("without");

        Assert.Equal(0, withKey);
        Assert.NotEqual(0, withoutKey);

        async Task<int> RaceAsync(string name)
        {
            var bothWon = 0;
            for (var round = 0; round < 60; round++)
            {
                var replies = await Task.WhenAll(
                    acceptors.Select((acceptor, i) => acceptor.AcceptAsync($"{name}/{round}", B(1), $"{i}")));
                bothWon += replies.All(reply => reply is AcceptorReply.Accepted) ? 1 : 0;
            }

            return bothWon;
        }
    }

    [Fact]
    public async Task A_large_value_of_any_bytes_comes_back_unchanged()
    {
        var database = await shared.NewDatabaseAsync();
        await StorageSlotHost.InitializeAsync(Host(database), _options);
        var acceptor = await StorageSlotHost.OpenAcceptorAsync(Host(database), _options);
        var value = new string('\'', 1024 * 1024);

        await acceptor.AcceptAsync("large", B(1), value);

        AssertEqual(new AcceptorReply.Promised(B(1), Bytes(value)), await acceptor.PrepareAsync("large", B(2)));
    }

    private Task RunAsync(string database, string sql) => shared.Server!.ExecuteAsync(
        sql, new MySqlConnector.MySqlConnectionStringBuilder(database).Database);

    private IServiceProvider Host(string database)
    {
        _hosts.Add(StorageSlotHost.Build(silo => silo.AddCasPaxosAdoNetSlot(StorageSlotHost.Name, options =>
        {
            options.Invariant = MariaDbFixture.Invariant;
            options.ConnectionString = database;
        })));
        return _hosts[^1].Services;
    }
}
