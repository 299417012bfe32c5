using System.Diagnostics;
using Npgsql;

namespace CasPaxos.Testing;

/// <summary>
/// A real PostgreSQL server in a temporary folder, on a free port of the loopback interface. A test can stop, kill and
/// pause it. It writes durably. The server and its folder are removed at the latest when the process ends.
/// </summary>
public sealed class PostgresServer : ITestServer, IAsyncDisposable, ILeftover
{
    private readonly ServerFolder _folder;
    private readonly PostgresServerOptions _options;
    private Process? _postmaster;
    private bool _disposed;

    private PostgresServer(ServerFolder folder, PostgresServerOptions options)
    {
        _folder = folder;
        _options = options;
        Password = EmptyData.Password;
        Port = FreePorts.Allocator.Take(1);
        LeftoverCollector.Add(this);
    }

    /// <summary>The port on 127.0.0.1. It stays the same after a restart.</summary>
    public int Port { get; }

    /// <summary>The password of the superuser. Every login needs a password (scram-sha-256).</summary>
    public string Password { get; }

    /// <summary>The path of the data folder.</summary>
    public string DataFolder => _folder.Data;

    /// <summary>True from a start to the next stop or kill.</summary>
    public bool IsRunning => _postmaster is not null;

    /// <summary>Creates a server and starts it.</summary>
    public static async Task<PostgresServer> StartAsync(PostgresServerOptions? options = null)
    {
        options ??= new PostgresServerOptions();
        var server = new PostgresServer(await ServerFolder.CreateAsync(sizeLimit: null, options.InMemory), options);
        try
        {
            await server.CreateDataAsync();
            await server.RestartAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns a connection string. It contains the password only for the superuser.</summary>
    public string ConnectionString(string database = "postgres", string user = "postgres") =>
        $"Host=127.0.0.1;Port={Port};Database={database};Username={user}"
            + (user == "postgres" ? $";Password={Password}" : "");

    /// <summary>Creates a login, and returns its connection string.</summary>
    /// <param name="user">The name of the login. If it exists, it is replaced.</param>
    /// <param name="database">The database of the connection string.</param>
    /// <param name="with">More options for CREATE ROLE.</param>
    public async Task<string> CreateLoginAsync(string user, string database = "postgres", string with = "")
    {
        var password = Guid.NewGuid().ToString("n");
        await ExecuteAsync($"DROP ROLE IF EXISTS {user}");
        await ExecuteAsync($"CREATE ROLE {user} LOGIN PASSWORD '{password}' {with}");
        return $"{ConnectionString(database, user)};Password={password}";
    }

    /// <summary>Creates a database, and returns its connection string.</summary>
    public async Task<string> CreateDatabaseAsync(string name)
    {
        await ExecuteAsync($"CREATE DATABASE \"{name}\"");
        return ConnectionString(name);
    }

    /// <summary>Makes the server read its settings and access rules again. They apply to new connections.</summary>
    public async Task ReloadAsync()
    {
        const string loaded = "SELECT pg_conf_load_time()";
        var before = await ExecuteAsync(loaded);
        await ExecuteAsync("SELECT pg_reload_conf()");
        while (Equals(await ExecuteAsync(loaded), before))
        {
            await Task.Delay(10);
        }
    }

    /// <summary>Runs statements as the superuser, over a new connection.</summary>
    /// <returns>The first column of the first row; null if there is no row.</returns>
    public async Task<object?> ExecuteAsync(string sql, string database = "postgres")
    {
        await using var connection = new NpgsqlConnection(ConnectionString(database) + ";Pooling=false");
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }

    /// <summary>Starts the server. Stops it first if it is running.</summary>
    public async Task RestartAsync()
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        if (_postmaster is not null)
        {
            await StopAsync();
        }

        var start = Processes.AsPostgresInto(
            _folder.Log, "postgres", ["-D", _folder.Data, "-p", $"{Port}", .. _options.Arguments]);
        foreach (var (name, value) in _options.Disk?.EnvironmentFor(_folder.Data) ?? [])
        {
            start.Environment[name] = value;
        }

        _postmaster = Process.Start(start)!;
        await WaitUntilReadyAsync();
    }

    /// <summary>Starts the server as a standby of its own data, and promotes it. Stops it first.</summary>
    public async Task PromoteAsync()
    {
        await StopAsync();
        await File.WriteAllTextAsync(Path.Combine(_folder.Data, "standby.signal"), "");
        await RestartAsync();
        await ExecuteAsync("SELECT pg_promote()");
    }

    /// <summary>Shuts the server down. Ends all sessions, and loses no data.</summary>
    public Task StopAsync() => EndAsync(id => Processes.Signal(id, Processes.SigInt));

    /// <summary>
    /// Kills all processes of the server. This differs from a power failure: the operating system still writes its
    /// cached data to the disk.
    /// </summary>
    public Task KillAsync() => EndAsync(id =>
    {
        // The main process is frozen first, so that it cannot start a new process while we list the others.
        Processes.Pause(id);
        foreach (var member in Processes.Family(id))
        {
            Processes.Signal(member, Processes.SigKill);
        }
    });

    /// <summary>Freezes all processes of the server. Connections stay open, but the server does not answer.</summary>
    public Task PauseAsync() => ForEachProcess(Processes.Pause);

    /// <summary>Continues the server after a pause.</summary>
    public Task ResumeAsync() => ForEachProcess(static id => Processes.Signal(id, Processes.SigCont));

    /// <summary>Makes a physical backup of the running server with pg_basebackup.</summary>
    /// <param name="target">The disk to which the backup is synced; null not to sync it.</param>
    /// <returns>The folder of the backup. It is removed together with the server.</returns>
    public async Task<string> BackUpAsync(Disks.CloudDisk? target = null)
    {
        var folder = Path.Combine(_folder.Path, $"backup-{Guid.NewGuid():n}");
        string[] sync = target is null ? ["--no-sync"] : [];
        await RunClientAsync(
            "pg_basebackup", ["-D", folder, "--checkpoint=fast", .. sync], target?.EnvironmentFor(folder));
        return folder;
    }

    /// <summary>Runs pg_dump. Its file is removed together with the server.</summary>
    public Task DumpAsync(string database) => RunClientAsync("pg_dump", ["-f", $"{_folder.Path}/dump", database]);

    /// <summary>Loads that file into a database, which it creates unless told otherwise.</summary>
    public async Task LoadDumpAsync(string database, bool creates = true)
    {
        await (creates ? CreateDatabaseAsync(database) : Task.CompletedTask);
        await RunClientAsync("psql", ["-v", "ON_ERROR_STOP=1", "-f", $"{_folder.Path}/dump", database]);
    }

    /// <summary>Replaces the data of the server, which must be stopped.</summary>
    /// <returns>The folder that now contains the previous data.</returns>
    public string ReplaceData(string folder)
    {
        var own = Path.Combine(_folder.Path, $"own-{Guid.NewGuid():n}");
        Directory.Move(_folder.Data, own);
        Directory.Move(folder, _folder.Data);
        return own;
    }

    /// <summary>Returns the log of the server.</summary>
    public string ReadLog() => File.Exists(_folder.Log) ? File.ReadAllText(_folder.Log) : "";

    /// <summary>Ends the server and removes its folder.</summary>
    public ValueTask DisposeAsync()
    {
        Remove();
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public void Remove()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        LeftoverCollector.Forget(this);
        if (_postmaster is { } postmaster)
        {
            var family = Processes.Family(postmaster.Id);
            foreach (var member in family)
            {
                Processes.Signal(member, Processes.SigCont);
            }

            // An immediate shutdown works even if the disk is full, and it frees the shared memory.
            Processes.Signal(postmaster.Id, Processes.SigQuit);
            if (!postmaster.WaitForExit(TimeSpan.FromSeconds(6)))
            {
                foreach (var member in Processes.Family(postmaster.Id))
                {
                    Processes.Signal(member, Processes.SigKill);
                }

                postmaster.WaitForExit();
            }

            postmaster.Dispose();
            _postmaster = null;
        }

        _folder.Remove();
        FreePorts.Allocator.Return(Port, 1);
    }

    private async Task CreateDataAsync()
    {
        if (_options.CopyOf is { } original)
        {
            await Processes.RunAsync(Processes.Command("cp", "-a", original.DataFolder, _folder.Data));
            File.Delete(Path.Combine(_folder.Data, "postmaster.pid"));
            if (_options.AsReplica)
            {
                await File.WriteAllTextAsync(Path.Combine(_folder.Data, "standby.signal"), "");
            }
        }
        else
        {
            await EmptyData.CopyToAsync(_folder.Data);
        }

        var settings = new Dictionary<string, string>
        {
            ["listen_addresses"] = "127.0.0.1",
            ["unix_socket_directories"] = "",
            ["shared_buffers"] = "64MB",
            ["max_connections"] = "100",
            ["min_wal_size"] = "4MB",
            ["max_wal_size"] = "512MB",
            ["fsync"] = "on",
            ["log_line_prefix"] = "%m [%p] ",
            ["log_destination"] = "stderr",
            ["logging_collector"] = "off",
            ["deadlock_timeout"] = "200ms",
        };
        foreach (var (name, value) in _options.Settings)
        {
            settings[name] = value;
        }

        await File.AppendAllLinesAsync(
            Path.Combine(_folder.Data, "postgresql.conf"),
            settings.Select(setting => $"{setting.Key} = '{setting.Value}'"));
    }

    private async Task WaitUntilReadyAsync()
    {
        var deadline = DateTime.UtcNow.AddSeconds(30);
        while (true)
        {
            try
            {
                await using var connection = new NpgsqlConnection(ConnectionString() + ";Pooling=false;Timeout=5");
                await connection.OpenAsync();
                return;
            }
            catch (NpgsqlException) when (DateTime.UtcNow < deadline && !_postmaster!.HasExited)
            {
                await Task.Delay(30);
            }
            catch (NpgsqlException failure)
            {
                throw new InvalidOperationException($"The server did not start: {ReadLog()}", failure);
            }
        }
    }

    private async Task EndAsync(Action<int> end)
    {
        if (_postmaster is not { } postmaster)
        {
            return;
        }

        var family = Processes.Family(postmaster.Id);
        end(postmaster.Id);
        await postmaster.WaitForExitAsync();
        while (family.Any(Processes.IsAlive))
        {
            await Task.Delay(5);
        }

        postmaster.Dispose();
        _postmaster = null;
    }

    private Task ForEachProcess(Action<int> act)
    {
        if (_postmaster is { } postmaster)
        {
            // The main process comes first, so that a pause keeps it from starting another while we list them.
            act(postmaster.Id);
            foreach (var child in Processes.Family(postmaster.Id).Skip(1))
            {
                act(child);
            }
        }

        return Task.CompletedTask;
    }

    private Task RunClientAsync(string program, string[] arguments, Dictionary<string, string>? environment = null)
    {
        var start = Processes.AsPostgres(program, ["-h", "127.0.0.1", "-p", $"{Port}", "-U", "postgres", .. arguments]);
        foreach (var (name, value) in (environment ?? []).Append(new("PGPASSWORD", Password)))
        {
            start.Environment[name] = value;
        }

        return Processes.RunAsync(start);
    }
}
