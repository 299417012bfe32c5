using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Bench;

/// <summary>Where the queues of an application are.</summary>
internal enum StreamSystem
{
    Nodes,

    /// <summary>In Orleans' ADO.NET streams, on one PostgreSQL server.</summary>
    AdoNet,

    /// <summary>In Orleans' memory streams. This shows the limit of Orleans itself.</summary>
    Memory,
}

/// <summary>A silo with one stream provider and default settings, in a process of this program.</summary>
internal static class StreamSilo
{
    public const string Command = "stream-silo";
    public const string Provider = "events";

    public static async Task RunAsync(string[] arguments)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { Args = arguments });
        var settings = builder.Configuration;
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
        builder.UseOrleans(silo =>
        {
            silo.ConfigureEndpoints(
                IPAddress.Loopback, settings.GetValue<int>("Port"), settings.GetValue<int>("Gateway"));
            if (settings.GetValue<StreamSystem>("System") == StreamSystem.Nodes)
            {
                silo.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster"))
                    .AddCasPaxosStreams(Provider, settings.GetSection("Streams").Bind);
                return;
            }

            silo.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, settings.GetValue<int>("Primary")))
                .AddMemoryGrainStorage("PubSubStore");
            _ = settings["Database"] is { } database
                ? silo.AddAdoNetStreams(Provider, one => (one.Invariant, one.ConnectionString) = ("Npgsql", database))
                : silo.AddMemoryStreams(Provider);
        });
        using var host = builder.Build();
        await host.StartAsync();
        Console.WriteLine(ApplicationSilo.Started);
        await host.WaitForShutdownAsync();
    }
}

/// <summary>Three such silos, their server, and a client.</summary>
internal sealed class StreamApplication : IAsyncDisposable
{
    private const int Silos = 3;

    /// <summary>On few cores, tiered compilation takes minutes to settle, and would be measured.</summary>
    private static readonly Dictionary<string, string> FullyCompiled =
        new() { ["DOTNET_TieredCompilation"] = "0", ["DOTNET_ReadyToRun"] = "0" };

    private readonly TemporaryFolder _folder = new("caspaxos-bench-");
    private readonly List<LoggedProcess> _silos = [];
    private PostgresServer? _postgres;
    private IHost? _client;

    public IGrainFactory Grains => _client!.Services.GetRequiredService<IGrainFactory>();

    public double CpuMicroseconds => CpuTimes.Read(new Dictionary<string, string[]>
    {
        ["all"] = [.. _silos.Select(static silo => $"{silo.Id}"), _postgres?.DataFolder ?? "none"],
    })["all"];

    public long NodeBytes => new DirectoryInfo(_folder.PathOf("node-0"))
        .EnumerateFiles("*", SearchOption.AllDirectories).Sum(static file => file.Length);

    /// <summary>The number of entries that the silos have logged since they started.</summary>
    public int Warnings => _silos.Sum(static silo =>
        silo.ReadLog().Split(ApplicationSilo.Started)[^1].Split('\n').Count(static line => line is [not ' ', ..]));

    /// <param name="system">The provider.</param>
    /// <param name="script">Orleans' script for ADO.NET streams; needed only for these.</param>
    /// <param name="settings">Further arguments of the silos.</param>
    public async Task StartAsync(StreamSystem system, FileInfo? script, params string[] settings)
    {
        var (ports, gateways) = (NewPorts(), NewPorts());
        Uri[] nodes = [.. NewPorts().Select(static port => new Uri($"http://127.0.0.1:{port}"))];
        string[] database = system == StreamSystem.AdoNet ? [$"--Database={await StartServerAsync(script!)}"] : [];
        for (var i = 0; i < Silos; i++)
        {
            _silos.Add(new LoggedProcess(
                _folder.PathOf($"silo-{i}.log"),
                [
                    "dotnet", "exec", typeof(StreamSilo).Assembly.Location, StreamSilo.Command, $"--System={system}",
                    $"--Port={ports[i]}", $"--Gateway={gateways[i]}", $"--Primary={ports[0]}", .. database, .. settings,
                    .. TestNodes.SettingsOf(nodes, i, _folder.PathOf($"node-{i}"))
                        .Select(static setting => $"--{setting.Key}={setting.Value}"),
                ],
                FullyCompiled));
            _silos[i].Start();
        }

        await (system == StreamSystem.Nodes ? TestNodes.InitializeAsync(nodes) : Task.CompletedTask);
        await Task.WhenAll(_silos.Select(static silo => Eventually.HoldsAsync(() => silo.Id is null
            ? throw new InvalidOperationException($"A silo has ended before it was ready: {silo.ReadLog()}")
            : Task.FromResult(silo.ReadLog().Contains(ApplicationSilo.Started, StringComparison.Ordinal)))));
        _client = await Clients.ConnectAsync(
            "default", [.. gateways.Select(static port => new IPEndPoint(IPAddress.Loopback, port))]);
        await Task.Delay(TimeSpan.FromSeconds(5)); // The queues move to their silos.
    }

    /// <summary>Lets PostgreSQL write what it would otherwise put off for minutes. Nodes put off only 16 MiB.</summary>
    public Task CheckpointAsync() => _postgres?.ExecuteAsync("CHECKPOINT") ?? Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_silos.Select(static silo => silo.DisposeAsync().AsTask()));
        _client?.Dispose();
        await (_postgres?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Dispose();
    }

    private static int[] NewPorts() => [.. Enumerable.Range(0, Silos).Select(static _ => FreePorts.Next())];

    private async Task<string> StartServerAsync(FileInfo script)
    {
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
        await _postgres.ExecuteAsync("CREATE TABLE orleansquery (querykey text PRIMARY KEY, querytext text NOT NULL)");
        await _postgres.ExecuteAsync(await File.ReadAllTextAsync(script.FullName));
        return $"{_postgres.ConnectionString()};Maximum Pool Size=25";
    }
}
