using System.Diagnostics;
using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Bench;

/// <summary>Three silos on one system, the server of that system, and a client.</summary>
internal sealed class Application(GrainSystem system) : IAsyncDisposable
{
    private const int Silos = 3;

    private readonly TemporaryFolder _folder = new("caspaxos-bench-");
    private readonly List<LoggedProcess> _silos = [];
    private PostgresServer? _postgres;
    private LoggedProcess? _redis;
    private IHost? _client;

    public GrainSystem System => system;

    public string Name => system switch
    {
        GrainSystem.Nodes => "nodes",
        GrainSystem.AdoNet => "ADO.NET",
        GrainSystem.Redis => "Redis",
        _ => "no storage",
    };

    /// <summary>Set by <see cref="StartAsync"/>.</summary>
    public IGrainFactory Grains { get; private set; } = null!;

    /// <summary>The processes, as <see cref="CpuTimes"/> needs them.</summary>
    public Dictionary<string, string[]> Processes => new()
    {
        ["client"] = [$"{Environment.ProcessId}"],
        ["silos"] = [.. _silos.Select(silo => $"{silo.Id}")],
        ["server"] = _postgres is not null ? [_postgres.DataFolder] : _redis is not null ? [$"{_redis.Id}"] : [],
    };

    /// <summary>The mean working set of a silo.</summary>
    public double WorkingSetBytes => _silos.Average(static silo =>
    {
        using var process = Process.GetProcessById(silo.Id!.Value);
        return process.WorkingSet64;
    });

    /// <summary>The size of the warnings and errors that all silos have logged.</summary>
    public long LogBytes =>
        _silos.Sum(static silo => new FileInfo(silo.Log).Length - ApplicationSilo.Started.Length - 1);

    public async Task StartAsync()
    {
        var (ports, gateways) = (NewPorts(), NewPorts());
        string[] nodes = [.. NewPorts().Select(port => $"http://127.0.0.1:{port}")];
        var server = await StartServerAsync();
        for (var i = 0; i < Silos; i++)
        {
            string[] place = system == GrainSystem.Nodes ? [_folder.PathOf($"node-{i}"), nodes[i], .. nodes] : [server];
            _silos.Add(new LoggedProcess(
                _folder.PathOf($"silo-{i}.log"),
                [
                    "dotnet", "exec", typeof(Application).Assembly.Location, ApplicationSilo.Command, $"{system}",
                    $"{ports[i]}", $"{gateways[i]}", $"{ports[0]}", .. place,
                ]));
            _silos[i].Start();
        }

        if (system == GrainSystem.Nodes)
        {
            await TestNodes.InitializeAsync([.. nodes.Select(node => new Uri(node))]);
        }

        await Task.WhenAll(_silos.Select(silo => WaitForAsync(silo, ApplicationSilo.Started)));
        _client = await Clients.ConnectAsync(
            "default", [.. gateways.Select(port => new IPEndPoint(IPAddress.Loopback, port))]);
        Grains = _client.Services.GetRequiredService<IGrainFactory>();
    }

    public void CopyLogs(DirectoryInfo folder)
    {
        folder.Create();
        foreach (var log in _silos.Select(static silo => silo.Log))
        {
            File.Copy(log, Path.Combine(folder.FullName, $"{system}-{Path.GetFileName(log)}"), overwrite: true);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _silos.Append(_redis).OfType<LoggedProcess>())
        {
            await process.DisposeAsync();
        }

        _client?.Dispose();
        await (_postgres?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Dispose();
    }

    private static int[] NewPorts() => [.. Enumerable.Range(0, Silos).Select(_ => FreePorts.Next())];

    private static Task WaitForAsync(LoggedProcess process, string line) => Eventually.HoldsAsync(() =>
        process.Id is null
            ? throw new InvalidOperationException($"A process has ended before it was ready: {process.ReadLog()}")
            : Task.FromResult(process.ReadLog().Contains(line, StringComparison.Ordinal)));

    /// <summary>Starts the server of the system, and returns its connection string; empty if there is none.</summary>
    private async Task<string> StartServerAsync()
    {
        switch (system)
        {
            case GrainSystem.AdoNet:
                // PostgreSQL's own defaults, in place of the smaller ones for tests.
                _postgres = await PostgresServer.StartAsync(new PostgresServerOptions
                {
                    Settings = new Dictionary<string, string>
                    {
                        ["shared_buffers"] = "128MB",
                        ["min_wal_size"] = "80MB",
                        ["max_wal_size"] = "1GB",
                    },
                });
                return await GrainSilo.CreateTablesAsync(_postgres.ConnectionString());
            case GrainSystem.Redis:
                var port = FreePorts.Next();
                _redis = new LoggedProcess(
                    _folder.PathOf("redis.log"),
                    [
                        "redis-server", "--bind", "127.0.0.1", "--port", $"{port}", "--dir", _folder.PathOf(),
                        "--appendonly", "yes", "--appendfsync", "always", "--save", "",
                    ]);
                _redis.Start();
                await WaitForAsync(_redis, "Ready to accept connections");
                return $"127.0.0.1:{port}";
            default:
                return "";
        }
    }
}
