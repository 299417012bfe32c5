using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>The README's two lines on databases, and the mistakes in their lists.</summary>
public sealed class DatabaseListTests
{
    private const string Section = "CasPaxos:Cluster";

    [Theory]
    [InlineData("Databases")]
    [InlineData("Nodes")] // As release 0.8 documents it.
    [InlineData("Databases Nodes")] // As the chart and Aspire write them.
    public async Task A_silo_and_a_client_run_on_the_same_settings(string list)
    {
        await using var scope = new TestScope();
        var databases = await ShareAsync(scope);
        string[] settings =
        [
            .. list.Split(' ').SelectMany(one => databases.Select((text, index) => $"{Section}:{one}:{index}={text}")),
            .. list == "Nodes" ? [$"{Section}:ClusterSecrets:0={TestNodes.ClusterSecret}"] : Array.Empty<string>(),
        ];
        await StartAsync(
            scope, settings, static silo => silo.UseCasPaxosCluster(silo.Configuration.GetSection(Section)));
        var client = scope.AddClient(
            SettingsHost.Client(settings, static own => own.UseCasPaxosCluster(own.Configuration.GetSection(Section))
                .BePatient()),
            static host => host.Built.StopAsync());
        await client.Built.StartAsync();

        var grains = client.Services.GetRequiredService<IGrainFactory>();
        await grains.GetGrain<INoteGrain>("note").WriteAsync("kept");

        Assert.Equal("kept", await grains.GetGrain<INoteGrain>("note").ReadAsync());
        Assert.Equal(1, (await grains.GetRegister<int>("visits").UpdateAsync(static seen => seen.Value + 1)).Value);
        Assert.Empty(client.Validate());
    }

    [Fact]
    public async Task The_line_does_not_join_silos_whose_grain_directory_is_not_recorded()
    {
        await using var scope = new TestScope();
        var databases = await ShareAsync(scope);
        await StartAsync(
            scope, [], silo => silo.UseCasPaxosClustering(own => databases.ForEach(own.ConnectionStrings.Add)));

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => StartAsync(scope, [], silo => silo.UseCasPaxosCluster(own => databases.ForEach(own.Databases.Add))));

        Assert.Contains("to replace UseCasPaxosClustering, stop all silos first", refusal.Message);
    }

    [Theory]
    [InlineData("Databases:0=DB|Nodes:0=NODE", "Databases: is set, and so is Nodes.")]
    [InlineData("Databases:0=DB|Nodes:0=DB;Database=other", "Databases: is set, and so is Nodes.")]
    [InlineData("Databases:0=DB|Databases:1= ", "Databases:1: is empty.")]
    [InlineData("Nodes:0=DB|Nodes:1=", "Nodes:1: is empty.")]
    [InlineData("Databases:0=http://me:sesame@127.0.0.1", "Databases:0: is the address of a node.")]
    [InlineData("Databases:0=DB|Databases:1=host=127.0.0.1 password=open sesame", "Databases:1: ")]
    [InlineData("Databases:0=DB;sesame", "Databases:0: ")]
    [InlineData("Databases=DB", "list their connection strings in Databases.")]
    public async Task Silos_and_clients_name_a_mistake_without_the_password(string settings, string message)
    {
        await using var scope = new TestScope();
        var port = scope.NextPort();
        var filled = settings.Replace("DB", $"Host=127.0.0.1;Port={port};Password=open sesame")
            .Replace("NODE", $"http://127.0.0.1:{port}").Split('|').Select(static one => $"{Section}:{one}").ToList();
        using var silo = SettingsHost.Silo(filled);
        using var client = SettingsHost.Client(filled);

        foreach (var host in new[] { silo, client })
        {
            var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.Built.StartAsync());

            Assert.Contains(message, failure.Message);
            Assert.DoesNotContain("sesame", failure.ToString());
        }
    }

    [Theory]
    [InlineData("CasPaxos:Cluster:DataDirectory=never-made", "Databases: is set, so this silo is no node.")]
    [InlineData("CasPaxos:Slots:0:ConnectionString=Host=b", "Databases: differs from the Slots")]
    public void A_setting_that_contradicts_the_databases_is_named(string setting, string message)
    {
        using var silo = SettingsHost.Silo([$"{Section}:Databases:0=Host=a", $"{Section}:Databases:1=Host=b", setting]);

        Assert.Contains(message, Assert.Throws<OrleansConfigurationException>(() => silo.Validate()).Message);
    }

    [Fact]
    public void A_client_with_the_list_of_a_mixed_cluster_asks_its_nodes()
    {
        using var client = SettingsHost.Client(
        [
            $"{Section}:Nodes:0=Host=a", $"{Section}:Nodes:1=http://b:7070",
            $"{Section}:ClientSecrets:0={TestNodes.ClusterSecret}",
        ]);

        Assert.Empty(client.Validate());
        Assert.Equal(["http://b:7070"], client.Get<CasPaxosClientClusterOptions>().Addresses);
    }

    /// <summary>Returns three initialised databases.</summary>
    internal static async Task<List<string>> ShareAsync(TestScope scope)
    {
        Skip.For(PostgresBinaries.SkipReason);
        return [.. scope.AddServer(await PostgresTestCluster.ShareAsync()).ConnectionStrings];
    }

    internal static async Task<SettingsHost> StartAsync(
        TestScope scope, IEnumerable<string> settings, Action<ISiloBuilder> configure)
    {
        var started = false;
        var host = scope.AddSilo(
            SettingsHost.Silo(settings, silo => configure(
                silo.ConfigureEndpoints(IPAddress.Loopback, scope.NextPort(), scope.NextPort()).BeCheap().BePatient())),
            silo => started ? silo.Built.StopAsync() : Task.CompletedTask);
        await host.Built.StartAsync();
        started = true;
        return host;
    }
}
