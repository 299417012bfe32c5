using System.Data.Common;
using System.Text.RegularExpressions;
using CasPaxos.Acceptors;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Databases;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Client.Tests;

/// <summary>
/// A cluster on the first three of some servers of one product, and a silo. On each of these, the silo has a password
/// of its own, and no more rights than the manual names.
/// </summary>
internal sealed class ReplicaServers(DatabaseAdmin[] servers) : IAsyncDisposable
{
    public const string SiloName = "shop-7";
    public const string Database = "shop";
    public const string Login = "silo";

    private IHost? _silo;

    public DatabaseAdmin this[int server] => servers[server];

    /// <summary>The servers that commands name.</summary>
    public int[] Direct { get; set; } = [0, 1, 2];

    public IGrainFactory Grains => _silo!.Services.GetRequiredService<IGrainFactory>();

    private IRegisterClient Registers => _silo!.Services.GetRequiredService<IRegisterClient>();

    public static async Task<ReplicaServers> StartAsync(DatabaseProduct product, int count)
    {
        Skip.For(DatabaseAdmin.SkipReasonOf(product));
        var servers = await Task.WhenAll(Enumerable.Range(0, count).Select(_ => DatabaseAdmin.StartAsync(product)));
        foreach (var (index, server) in servers.Index())
        {
            await server.QueryAsync($"CREATE DATABASE {Database}");
            await server.CreateLoginAsync(Login, $"secret{index}");
            await server.SetSiloRightsAsync(Login, Database, granted: true);
        }

        var cluster = new ReplicaServers(servers);
        await ClusterSlots.InitializeAsync(cluster.FirstStores(), new(null, null, false, false), default);
        return cluster;
    }

    public string OwnerOf(int server) => servers[server].ConnectionString(Database);

    public string LoginOf(int server) => servers[server].ConnectionString(Database, Login, $"secret{server}");

    /// <summary>Starts a silo whose register service has keyed data sources, unless it gets other providers.</summary>
    public async Task StartSiloAsync(Action<ISiloBuilder>? providers = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.ClearProviders();
        builder.Services.AddHealthChecks().AddCasPaxos();
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(FreePorts.Next(), FreePorts.Next());
            silo.Configure<SiloOptions>(options => options.SiloName = SiloName);
            (providers ?? AddService)(silo);
        });
        _silo = builder.Build();
        await _silo.StartAsync();
    }

    public Task<CliResult> RunAsync(params string[] arguments) => Cli.RunAsync(
        [.. arguments, .. Direct.SelectMany(server => new[] { "--direct", OwnerOf(server) })]);

    public async Task<CliResult> SucceedAsync(params string[] arguments)
    {
        var result = await RunAsync(arguments);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result;
    }

    public async Task RefuseAsync(string reason, params string[] arguments)
    {
        var result = await RunAsync(arguments);
        Assert.True(result.ExitCode == 2, result.ToString());
        Assert.Matches(reason, result.Errors);
        Assert.DoesNotContain("secret", result.Errors, StringComparison.Ordinal);
    }

    public Task WriteAsync(string key) => Eventually.ReachedAsync(
        () => Registers.PutAsync(new RegisterKey(key), "v"u8.ToArray()), outcome => outcome is Outcome.Applied);

    public async Task AssertKeptAsync(params string[] keys)
    {
        foreach (var key in keys)
        {
            var read = await Eventually.ReachedAsync(
                () => Registers.GetAsync(new RegisterKey(key)), outcome => outcome is Outcome.Applied);
            Assert.True(((Outcome.Applied)read).Current.Exists, key);
        }
    }

    /// <summary>Waits until the silo's health, as "Status: description", matches a pattern.</summary>
    public Task HealthAsync(string pattern, Func<Task>? meanwhile = null) => Eventually.ReachedAsync(
        async () =>
        {
            await (meanwhile?.Invoke() ?? Task.CompletedTask);
            var report = await _silo!.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            return $"{report.Status}: {report.Entries.Values.MinBy(static check => check.Status).Description}";
        },
        seen => Regex.IsMatch(seen, pattern));

    /// <summary>Reads the marks of one of the first three databases, and whether it is an old copy.</summary>
    public async Task<StoreOpening?> OpeningOfAsync(int server) =>
        (await FirstStores()[server].ProbeAsync(default)).Opening;

    /// <summary>Writes until the first server knows a mark of another one that is newer than its backups.</summary>
    public async Task WriteWithMarkAsync(string key, int server)
    {
        var before = (await OpeningOfAsync(server))!.Marks;
        using var cluster = await ClusterSlots.OpenAsync(FirstStores(), DatabaseStores.Find, false, default);
        var (witness, own) = (cluster.Members.Servers.Witnesses[cluster.Slots[0].Incarnation], cluster.Slots[server]);
        await Eventually.HoldsAsync(async () =>
        {
            await WriteAsync(key);
            return Openings.FindForgotten(before, await witness.HearAsync(own.Incarnation, null, default)) is not null;
        });
    }

    public async ValueTask DisposeAsync()
    {
        if (_silo is not null)
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
            await _silo.StopAsync(limit.Token);
            _silo.Dispose();
        }

        foreach (var server in servers)
        {
            await server.DisposeAsync();
        }
    }

    private ISlotStore[] FirstStores() =>
        [.. Enumerable.Range(0, 3).Select(slot => DatabaseStores.Of(OwnerOf(slot), slot, PatientOptions.Acceptors))];

    public void AddService(ISiloBuilder silo)
    {
        foreach (var server in Enumerable.Range(0, 3))
        {
            silo.Services.AddKeyedSingleton<DbDataSource>(
                $"db{server}", (_, _) => servers[server].CreateDataSource(Database, Login, $"secret{server}"));
            silo.AddCasPaxos(options => options.Slots.Add(new CasPaxosSlotOptions { ServiceKey = $"db{server}" }));
        }
    }
}
