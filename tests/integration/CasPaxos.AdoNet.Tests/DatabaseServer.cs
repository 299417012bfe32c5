using System.Data.Common;
using CasPaxos.Testing;
using Microsoft.Data.SqlClient;

namespace CasPaxos.AdoNet.Tests;

/// <summary>A server that the tests of a class share. Each test has databases of its own there.</summary>
public abstract class DatabaseServer : IAsyncLifetime
{
    protected TestScope Scope { get; } = new();

    /// <summary>Creates an empty database, and returns its connection string with the invariant.</summary>
    public abstract Task<string> NewDatabaseAsync();

    public abstract ValueTask InitializeAsync();

    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return Scope.DisposeAsync();
    }

    public static string NameOf(string connectionString) => OldestDrivers.Use(
        connectionString, static text => (string)new DbConnectionStringBuilder { ConnectionString = text }["Database"]);

    protected static string NewName() => $"caspaxos_{Guid.NewGuid():n}";
}

public class MariaDb : DatabaseServer
{
    private MariaDbServer? _server;

    public MariaDbServer Server
    {
        get
        {
            Skip.For(SkipReason);
            return _server!;
        }
    }

    protected virtual string? SkipReason => MariaDbServer.SkipReason;

    public override Task<string> NewDatabaseAsync() => Server.CreateReplicaAsync(NewName());

    public override async ValueTask InitializeAsync() =>
        _server = SkipReason is null ? await OpenAsync() : null;

    protected virtual Task<MariaDbServer> OpenAsync() => SharedServers.MariaDbAsync();
}

/// <summary>MariaDB for a class whose tests change its settings.</summary>
public sealed class OwnMariaDb : MariaDb
{
    protected override async Task<MariaDbServer> OpenAsync() => Scope.AddServer(await MariaDbServer.StartAsync());
}

/// <summary>MariaDB with defaults on which the statements would go wrong, if a session kept them.</summary>
public sealed class OddMariaDb : MariaDb
{
    protected override async Task<MariaDbServer> OpenAsync() => Scope.AddServer(await MariaDbServer.StartAsync(
        "--sql-mode=NO_BACKSLASH_ESCAPES,ANSI_QUOTES,EMPTY_STRING_IS_NULL", "--transaction-isolation=READ-UNCOMMITTED",
        "--autocommit=0", "--completion-type=CHAIN", "--default-storage-engine=MyISAM", "--log-bin=binary",
        "--sync-binlog=1", "--binlog-format=STATEMENT", "--max-allowed-packet=4M"));
}

public class MySql84 : MariaDb
{
    protected override string? SkipReason => MariaDbServer.MySqlSkipReason;

    protected override Task<MariaDbServer> OpenAsync() => SharedServers.MySqlAsync();
}

public sealed class OwnMySql84 : MySql84
{
    protected override async Task<MariaDbServer> OpenAsync() => Scope.AddServer(await MariaDbServer.StartMySqlAsync());
}

/// <summary>MySQL through Oracle's driver.</summary>
public sealed class MySqlWithItsOwnDriver : MySql84
{
    public override async Task<string> NewDatabaseAsync() => (await base.NewDatabaseAsync())
        .Replace(MariaDbServer.Invariant, "MySql.Data.MySqlClient", StringComparison.Ordinal);
}

public sealed class MariaDbWithOldestDriver : MariaDb
{
    public override async Task<string> NewDatabaseAsync() =>
        OldestDrivers.With(OldestDrivers.MySqlConnector, await base.NewDatabaseAsync());
}

public sealed class MySqlWithItsOldestDriver : MySql84
{
    public override async Task<string> NewDatabaseAsync() =>
        OldestDrivers.With(OldestDrivers.MySqlData, await base.NewDatabaseAsync());
}

/// <summary>The SQL Server that an environment variable names. The login must be able to create databases.</summary>
public sealed class NamedSqlServer : DatabaseServer
{
    private const string Variable = "CASPAXOS_SQL_SERVER";

    private readonly string? _server = Environment.GetEnvironmentVariable(Variable);

    public override async Task<string> NewDatabaseAsync()
    {
        Assert.SkipWhen(string.IsNullOrEmpty(_server), $"No SQL Server is named in {Variable}.");
        var name = NewName();
        await ExecuteAsync($"CREATE DATABASE {name}");
        Scope.AddServer(name, own => ExecuteAsync(
            $"ALTER DATABASE {own} SET SINGLE_USER WITH ROLLBACK IMMEDIATE; DROP DATABASE {own}"));
        await ExecuteAsync($"ALTER DATABASE {name} SET ALLOW_SNAPSHOT_ISOLATION ON");
        return $"Invariant=Microsoft.Data.SqlClient;{_server};Database={name}";
    }

    public override ValueTask InitializeAsync() => ValueTask.CompletedTask;

    private async Task ExecuteAsync(string sql)
    {
        await using var connection = new SqlConnection(_server);
        await connection.OpenAsync();
        await using var command = new SqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }
}
