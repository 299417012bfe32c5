using System.IO.Compression;
using CasPaxos.Testing;

namespace CasPaxos.Migration.Tests;

/// <summary>The PostgreSQL server into which the tests load the samples.</summary>
public sealed class SampleServer : IAsyncLifetime
{
    public const string Name = "samples";

    /// <summary>A restored dump is refused as a copy. These tests treat it as the original.</summary>
    private const string Settle = """
        UPDATE caspaxos.identity
           SET system_identifier = (SELECT system_identifier FROM pg_control_system()),
               database_oid = (SELECT oid FROM pg_database WHERE datname = current_database()),
               identity_oid = 'caspaxos.identity'::regclass, register_oid = 'caspaxos.register'::regclass
        """;

    private PostgresServer? _server;
    private int _clusters;

    public PostgresServer Server
    {
        get
        {
            Skip.For(PostgresBinaries.SkipReason);
            return _server!;
        }
    }

    /// <summary>Creates three new, empty databases.</summary>
    internal async Task<Sample> CreateAsync(string release, string cluster)
    {
        var sample = new Sample(Server, release, cluster, $"{cluster}{++_clusters}_");
        foreach (var slot in Sample.Slots)
        {
            await Server.CreateDatabaseAsync(sample.Database(slot));
        }

        return sample;
    }

    /// <summary>Loads the three databases of a sample into new ones.</summary>
    /// <param name="release">The commit that wrote it.</param>
    /// <param name="cluster">postgres, mixed or storage.</param>
    /// <param name="owner">The login that is to own the databases and their tables.</param>
    internal async Task<Sample> LoadAsync(string release, string cluster, string owner = "postgres")
    {
        var sample = await CreateAsync(release, cluster);
        await Task.WhenAll(Sample.Slots.Select(async slot =>
        {
            var dump = await ReadDumpAsync(release, $"{cluster}{slot}");
            await sample.ExecuteAsync(slot, $"ALTER DATABASE {sample.Database(slot)} OWNER TO {owner}");
            await sample.ExecuteAsync(slot, $"SET ROLE {owner}; {dump}; {(slot < sample.Databases ? Settle : "")}");
        }));
        return sample;
    }

    /// <summary>Loads the tables of a sample's projection and mirror, and returns their database's name.</summary>
    internal async Task<string> LoadFollowersAsync(Sample sample)
    {
        var name = $"{sample.Prefix}followers";
        await Server.CreateDatabaseAsync(name);
        await Server.ExecuteAsync(await ReadDumpAsync(sample.Release, "followers"), name);
        return name;
    }

    /// <summary>Loads the three MariaDB databases of a sample, and returns their connection strings.</summary>
    /// <param name="prefix">Their names are this and their slot.</param>
    internal static async Task<string[]> LoadMariaDbAsync(string release, string prefix)
    {
        Skip.For(MariaDbServer.SkipReason);
        var server = await SharedServers.MariaDbAsync();
        return await Task.WhenAll(Sample.Slots.Select(async slot =>
        {
            var database = await server.CreateReplicaAsync($"{prefix}{slot}");
            await server.ExecuteAsync(await ReadDumpAsync(release, $"mariadb{slot}"), $"{prefix}{slot}");
            return database;
        }));
    }

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _server = await SharedServers.PostgresAsync();
            await _server.ExecuteAsync("CREATE ROLE caspaxos_acceptor; CREATE ROLE caspaxos_eraser");
        }
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    internal static async Task<string> ReadDumpAsync(string release, string database)
    {
        using var dump = new StreamReader(
            new GZipStream(File.OpenRead(Sample.PathOf(release, $"{database}.sql.gz")), CompressionMode.Decompress));
        return await dump.ReadToEndAsync();
    }
}

[CollectionDefinition(SampleServer.Name)]
public sealed class SampleServerDefinition : ICollectionFixture<SampleServer>;
