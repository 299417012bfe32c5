using System.Data.Common;
using System.Globalization;

namespace CasPaxos.Testing.Databases;

/// <summary>
/// A database server, and what its administrator can do to it. A test that uses only this runs on every product.
/// </summary>
public abstract class DatabaseAdmin : IAsyncDisposable
{
    private readonly TestScope _scope = new();
    private ServerFolder? _smallDisk;

    public abstract ITestServer Server { get; }

    /// <summary>The port on 127.0.0.1.</summary>
    public abstract int Port { get; }

    /// <summary>The name of the setting that <see cref="RelaxAsync"/> changes.</summary>
    public abstract string DurabilitySetting { get; }

    /// <summary>The name of the setting that <see cref="SetReadOnlyAsync"/> changes.</summary>
    public abstract string ReadOnlySetting { get; }

    /// <summary>A part of the server's message for a wrong password.</summary>
    public abstract string WrongPassword { get; }

    /// <summary>The keyword of a connection string for the file of a trusted authority.</summary>
    public abstract string AuthorityKeyword { get; }

    /// <summary>The keyword of a connection string for the seconds that a connection may take to open.</summary>
    public abstract string TimeoutKeyword { get; }

    /// <summary>A statement that changes settings of its session, which a replica sets too.</summary>
    public abstract string ChangeSession { get; }

    /// <summary>A query for the id of its session and the settings that a replica sets, as one text.</summary>
    public abstract string ReadSession { get; }

    protected abstract string DataFolder { get; }

    /// <summary>Null if the product is installed. Otherwise the reason to skip what needs it.</summary>
    public static string? SkipReasonOf(DatabaseProduct product) => product switch
    {
        DatabaseProduct.Postgres => PostgresBinaries.SkipReason,
        DatabaseProduct.MySql => MariaDbServer.MySqlSkipReason,
        _ => MariaDbServer.SkipReason,
    };

    public static async Task<DatabaseAdmin> StartAsync(DatabaseProduct product) => product switch
    {
        DatabaseProduct.Postgres => await PostgresAdmin.StartAsync(),
        DatabaseProduct.MySql => new MySqlAdmin(await MariaDbServer.StartMySqlAsync()),
        _ => new MySqlAdmin(await MariaDbServer.StartAsync()),
    };

    /// <summary>Returns the superuser's connection string, as settings and commands take it.</summary>
    public abstract string ConnectionString(string database);

    /// <summary>Returns the same for another login.</summary>
    public string ConnectionString(string database, string user, string password) =>
        $"{ConnectionString(database)};User ID={user};Password={password}";

    /// <summary>Returns a pool of an application.</summary>
    public abstract DbDataSource CreateDataSource(string database, string user, string password);

    /// <summary>Returns a pool of the superuser with one session, which it does not reset between two uses.</summary>
    public abstract DbDataSource CreateSingleSessionPool(string database);

    /// <summary>Returns a pool of an application, which asks for the password for each new connection.</summary>
    public abstract DbDataSource CreateDataSource(string database, string user, Func<string> password);

    /// <summary>Runs statements as the superuser, and returns the first value of the result.</summary>
    public abstract Task<object?> QueryAsync(string sql, string? database = null);

    /// <summary>Counts the rows of a table, which may be followed by a condition.</summary>
    public async Task<long> CountAsync(string rows, string? database = null) =>
        Convert.ToInt64(await QueryAsync($"SELECT count(*) FROM {rows}", database), CultureInfo.InvariantCulture);

    /// <summary>Counts the rows of a register: 0 or 1.</summary>
    public abstract Task<long> CountRegistersAsync(string database, string key);

    /// <summary>Counts the replicas that refills have set aside.</summary>
    public abstract Task<long> CountFormerAsync(string database);

    public abstract Task<long> CountSessionsAsync(string user);

    /// <summary>Creates a login without rights.</summary>
    public abstract Task CreateLoginAsync(string user, string password);

    public abstract Task SetPasswordAsync(string user, string password);

    /// <summary>Gives a login the rights that the manual names for a silo, or takes them away.</summary>
    public abstract Task SetSiloRightsAsync(string user, string database, bool granted);

    /// <summary>Ends the sessions of a login.</summary>
    public abstract Task EndSessionsAsync(string user);

    /// <summary>Lets the running server confirm commits that a crash could lose, or undoes that.</summary>
    public abstract Task RelaxAsync(bool relaxed);

    /// <summary>Makes a database read-only, as that of a standby is, or undoes that.</summary>
    public abstract Task SetReadOnlyAsync(string database, bool readOnly);

    /// <summary>Makes each attempt to raise the replica's mark fail with "broken on purpose", or undoes that.</summary>
    public abstract Task BreakMarksAsync(string database, bool broken);

    /// <summary>Makes the write of a health check fail with "No space left on device", or undoes that.</summary>
    public abstract Task BreakTestWriteAsync(string database, bool broken);

    /// <summary>Makes each new register fail with the product's error for a full disk.</summary>
    public abstract Task BreakGrowthAsync(string database);

    /// <summary>Removes the replica's tables.</summary>
    public abstract Task WipeAsync(string database);

    /// <summary>Saves the replica's tables, and returns the step that loads them into the running server.</summary>
    public abstract Task<Func<Task>> DumpAsync(string database);

    /// <summary>Restarts the server as its own promoted standby, which has lost nothing.</summary>
    public abstract Task PromoteAsync();

    /// <summary>Locks the row of a register, until the returned connection is disposed.</summary>
    public abstract Task<DbConnection> LockAsync(string database, string key);

    /// <summary>Keeps writers out of the replica's tables as a dump may, until the connection is disposed.</summary>
    public abstract Task<DbConnection> LockTablesAsync(string database);

    /// <summary>Opens connections of a login until the server refuses one. The scope closes them.</summary>
    public async Task UseUpConnectionsAsync(TestScope scope, string database, string user, string password)
    {
        ArgumentNullException.ThrowIfNull(scope);
        try
        {
            while (true)
            {
                await scope.AddServer(NewConnection(database, $"User ID={user};Password={password}")).OpenAsync();
            }
        }
        catch (DbException full) when (full.Message.Contains("connection", StringComparison.Ordinal))
        {
            // Any other failure is that of the test.
        }
    }

    /// <summary>Restarts the server with a certificate.</summary>
    public abstract Task ServeTlsAsync(TestCertificate certificate);

    /// <summary>Restarts the server with its files on a file system of their own.</summary>
    /// <exception cref="NotSupportedException">This user cannot mount one.</exception>
    public async Task MoveToSmallDiskAsync()
    {
        _smallDisk = await ServerFolder.CreateAsync(sizeLimit: 256 << 20, inMemory: false);
        await Server.KillAsync();
        await Processes.RunAsync(Processes.Command("mv", DataFolder, _smallDisk.Data));
        Directory.CreateSymbolicLink(DataFolder, _smallDisk.Data);
        await Server.RestartAsync();
    }

    /// <summary>Fills that file system, or undoes that.</summary>
    public Task FillDiskAsync(bool full) => full ? _smallDisk!.FillAsync() : Task.Run(_smallDisk!.Free);

    /// <summary>Copies the files of the running server, as a snapshot of its disk does.</summary>
    /// <returns>The folder of the copy.</returns>
    public async Task<string> CopyFilesAsync()
    {
        var copy = Path.Combine(_scope.NewFolder(), "copy");
        await Server.PauseAsync();
        try
        {
            await Processes.RunAsync(Processes.Command("cp", "-a", DataFolder, copy));
            return copy;
        }
        finally
        {
            await Server.ResumeAsync();
        }
    }

    /// <summary>Kills the server, and puts a copy in place of its files. It does not start the server.</summary>
    /// <returns>The folder with the former files.</returns>
    public async Task<string> ReplaceFilesAsync(string copy)
    {
        var former = Path.Combine(_scope.NewFolder(), "former");
        await Server.KillAsync();
        await Processes.RunAsync(Processes.Command("mv", DataFolder, former));
        await Processes.RunAsync(Processes.Command("mv", copy, DataFolder));
        return former;
    }

    /// <summary>Ends the server, and removes its files.</summary>
    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await ((IAsyncDisposable)Server).DisposeAsync();
        _smallDisk?.Remove();
        await _scope.DisposeAsync();
    }

    /// <summary>Returns a closed connection without a pool, of the superuser unless settings say otherwise.</summary>
    protected abstract DbConnection NewConnection(string database, string settings = "");

    /// <summary>Opens a connection, and leaves a transaction open on it after one statement.</summary>
    protected static async Task<DbConnection> BeginAsync(DbConnection connection, string sql)
    {
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = $"BEGIN; {sql}";
        await command.ExecuteNonQueryAsync();
        return connection;
    }
}
