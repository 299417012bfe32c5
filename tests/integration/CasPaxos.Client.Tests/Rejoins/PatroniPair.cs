using System.Diagnostics;
using System.Text.Json;
using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Client.Tests;

/// <summary>Two servers under Patroni, of which one streams from the other. All listen on loopback only.</summary>
internal sealed class PatroniPair
{
    public const string Program = "/usr/bin/patroni";
    public const string Etcd = "/usr/bin/etcd";

    private readonly PostgresServer _first;
    private readonly (int Port, string Data)[] _members;
    private int _primary;

    private PatroniPair(PostgresServer first, int secondPort)
    {
        _first = first;
        _members = [(first.Port, first.DataFolder), (secondPort, $"{first.DataFolder}-standby")];
    }

    /// <summary>The port of the primary.</summary>
    public int Port => _members[_primary].Port;

    private int Standby => 1 - _primary;

    /// <returns>The port for its clients.</returns>
    public static int StartEtcd(TestScope scope)
    {
        var port = scope.NextPort();
        var clients = $"http://127.0.0.1:{port}";
        var peers = $"http://127.0.0.1:{scope.NextPort()}";
        Start(scope, Processes.Into(
            scope.PathOf("etcd.log"),
            [
                Etcd, "--data-dir", scope.PathOf("etcd"), "--listen-client-urls", clients,
                "--advertise-client-urls", clients, "--listen-peer-urls", peers,
                "--initial-advertise-peer-urls", peers, "--initial-cluster", $"default={peers}",
            ]));
        return port;
    }

    /// <summary>Lets Patroni take over a running server, and make a standby of it.</summary>
    public static async Task<PatroniPair> StartAsync(TestScope scope, PostgresServer server, int etcd)
    {
        await server.ExecuteAsync("ALTER SYSTEM SET wal_log_hints = on");
        await server.RestartAsync();
        var pair = new PatroniPair(server, scope.NextPort());
        await pair.StartMemberAsync(scope, 0, etcd);
        await pair.StartMemberAsync(scope, 1, etcd);
        return pair;
    }

    /// <summary>Stops the stream for a second, and kills the primary. Returns when Patroni has failed over.</summary>
    public async Task CrashAsync()
    {
        const string Sender = "SELECT pid FROM pg_stat_replication WHERE state = 'streaming'";
        Processes.Pause((int)(await Eventually.ReachedAsync(() => AskAsync(_primary, Sender), pid => pid is int))!);
        await Task.Delay(TimeSpan.FromSeconds(1));
        var lines = await File.ReadAllLinesAsync(Path.Combine(_members[_primary].Data, "postmaster.pid"));
        var postmaster = int.Parse(lines[0], System.Globalization.CultureInfo.InvariantCulture);
        Processes.Pause(postmaster);
        foreach (var process in Processes.Family(postmaster))
        {
            Processes.Signal(process, Processes.SigKill);
        }

        await Eventually.HoldsAsync(async () => await AskAsync(Standby, "SELECT pg_is_in_recovery()") is false);
        _primary = Standby;
    }

    /// <summary>Patroni shuts its server down when it gets this signal.</summary>
    private static void Start(TestScope scope, ProcessStartInfo start) => scope.AddServer(
        Process.Start(start)!,
        static process =>
        {
            Processes.Signal(process.Id, Processes.SigTerm);
            return process.WaitForExitAsync();
        });

    /// <returns>Null if the server does not answer.</returns>
    private async Task<object?> AskAsync(int member, string query)
    {
        try
        {
            await using var connection =
                new NpgsqlConnection($"{_first.ConnectionString()};Port={_members[member].Port};Pooling=false");
            await connection.OpenAsync();
            await using var command = new NpgsqlCommand(query, connection);
            return await command.ExecuteScalarAsync();
        }
        catch (NpgsqlException)
        {
            return null;
        }
    }

    private async Task StartMemberAsync(TestScope scope, int member, int etcd)
    {
        var (port, data) = _members[member];
        var api = $"127.0.0.1:{scope.NextPort()}";
        var login = new { username = "postgres", password = _first.Password };
        var settings = new
        {
            scope = $"pair{_first.Port}",
            name = $"member{member}",
            restapi = new { listen = api, connect_address = api },
            etcd3 = new { host = $"127.0.0.1:{etcd}" },
            watchdog = new { mode = "off" },
            bootstrap = new
            {
                // It fails over as soon as a primary has crashed, however far the standby lags.
                dcs = new
                {
                    ttl = 60,
                    loop_wait = 1,
                    retry_timeout = 20,
                    master_start_timeout = 0,
                    maximum_lag_on_failover = 1L << 40,
                    postgresql = new { use_pg_rewind = true, remove_data_directory_on_rewind_failure = true },
                },
            },
            postgresql = new
            {
                listen = $"127.0.0.1:{port}",
                connect_address = $"127.0.0.1:{port}",
                data_dir = data,
                bin_dir = PostgresBinaries.Folder,
                pgpass = $"{data}.pgpass",
                authentication = new { superuser = login, replication = login },
                basebackup = new { checkpoint = "fast" },
            },
        };
        await File.WriteAllTextAsync($"{data}.yml", JsonSerializer.Serialize(settings)); // JSON is YAML too.
        var log = scope.PathOf($"patroni-{port}.log");
        await File.WriteAllTextAsync(log, "");
        Start(scope, Processes.AsPostgresInto(log, Program, $"{data}.yml"));
        await Eventually.ReachedAsync(
            () => File.ReadAllTextAsync(log), static text => text.Contains("no action", StringComparison.Ordinal));
    }
}
