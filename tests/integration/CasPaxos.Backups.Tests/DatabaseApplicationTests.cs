using CasPaxos.Orleans;
using CasPaxos.Postgres;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Backups.Tests;

/// <summary>An application whose providers have databases of their own, as in their reference.</summary>
public sealed class DatabaseApplicationTests : IDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-application-");
    private readonly RecordingLogger _log = new();

    private string Place => _folder.PathOf("place");

    [Fact]
    public async Task Backup_settings_without_the_register_service_log_an_error_and_degrade_the_health()
    {
        using var host = await StartAsync(await InitializeAsync(), service: null);

        var health = await Eventually.ReachedAsync(
            () => host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(),
            report => report.Status == HealthStatus.Degraded);

        Assert.Contains(health.Entries.Values, entry => $"{entry.Description}".Contains("but no backup is made"));
        Assert.Contains(2800, _log.Ids);
        await host.StopAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_provider_outside_the_slots_of_the_service_is_named()
    {
        using var host = await StartAsync(await InitializeAsync(), await InitializeAsync());

        Assert.Contains("Default", Assert.Single(_log.Messages, text => text.Contains("does not cover")));
        var storage = host.Services.GetRequiredService<Orleans.ProviderHosts>().Hosts.First().View.Configuration;
        Assert.Contains(
            new("Databases:grain storage Default", $"the cluster {storage.ClusterId}"),
            host.Services.GetRequiredService<Orleans.Service.SharedSettings>().List());
        await host.StopAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task With_the_service_backups_are_made_and_a_damaged_scheduled_backup_is_made_again()
    {
        var database = await InitializeAsync();
        using var host = await StartAsync(database, database);
        await Eventually.HoldsAsync(() => Task.FromResult(_log.Ids.Contains(2782) && _log.Ids.Contains(2786)));
        var file = Directory.GetFiles(_folder.PathOf("daily"), "*.gz").Single();

        await File.WriteAllBytesAsync(file, (await File.ReadAllBytesAsync(file))[..100]);

        await Eventually.HoldsAsync(() => Task.FromResult(_log.Ids.Count(id => id == 2782) == 2));
        Assert.Contains(_log.Messages, text => text.Contains($"{file} is damaged"));
        Assert.DoesNotContain(_log.Ids, id => id is 2800 or 2801);
        var registers = host.Services.GetRequiredService<Orleans.Service.SiloRegisters>().Client;
        var setup = host.Services.GetRequiredService<Orleans.Service.SetupReporter>();
        await Eventually.HoldsAsync(() => Task.FromResult(setup.Describe().ChangeLogProblem is not null));
        var retention = await BackupRetention.ReadAsync(registers, default);
        Assert.Equal(9, (retention!.Until!.Value - DateTimeOffset.UtcNow).TotalDays, tolerance: 0.1);
        await host.StopAsync();
    }

    public void Dispose()
    {
        _folder.Dispose();
        _log.Dispose();
    }

    private static async Task<string> InitializeAsync()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var database = await SharedServers.NewPostgresDatabaseAsync();
        await PostgresCluster.InitializeAsync([database]);
        return database;
    }

    private async Task<IHost> StartAsync(string storage, string? service)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration.AddInMemoryCollection();
        builder.Configuration["CasPaxos:ContinuousBackup"] = Place;
        builder.Configuration["CasPaxos:BackupDirectory"] = _folder.PathOf("daily");
        builder.Logging.AddProvider(_log);
        builder.Services.AddHealthChecks().AddCasPaxos();
        builder.UseOrleans(siloBuilder =>
        {
            siloBuilder.ConfigureEndpoints(System.Net.IPAddress.Loopback, FreePorts.Next(), FreePorts.Next());
            siloBuilder.UseCasPaxosClustering(options => options.ConnectionStrings.Add(storage));
            siloBuilder.AddCasPaxosGrainStorageAsDefault(options => options.ConnectionStrings.Add(storage));
            if (service is not null)
            {
                List<string> databases = [service];
                siloBuilder.AddCasPaxos(options => databases.ForEach(
                    database => options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = database })));
            }
        });
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
