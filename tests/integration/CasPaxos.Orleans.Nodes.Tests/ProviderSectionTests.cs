using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Journaling;
using Orleans.Messaging;
using Orleans.Storage;
using Orleans.Streams;

#pragma warning disable ORLEANSEXP005 // Orleans' journaling is a preview.

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Silos and clients whose providers are only in their settings, as Aspire writes them.</summary>
public sealed class ProviderSectionTests
{
    private const string Clustering = "Orleans:Clustering:ProviderType=CasPaxos";

    private static readonly string[] Sections =
        ["GrainStorage:Default", "Reminders", "GrainDirectory:Default", "Streaming:events", "Journaling:default"];

    private static readonly string[] Providers =
        [Clustering, .. Sections.Select(static section => $"Orleans:{section}:ProviderType=CasPaxos")];

    [Fact]
    [Trait("Category", "Long")]
    public Task Every_provider_works_on_the_databases_of_the_cluster() => RunAsync("CasPaxos:Cluster:Databases");

    [Fact]
    [Trait("Category", "Slow")]
    public Task Every_provider_works_on_the_databases_of_the_membership() =>
        RunAsync("Orleans:Clustering:ConnectionStrings");

    [Theory]
    [InlineData("CasPaxos:Cluster:Databases:0=Host=a")]
    [InlineData("CasPaxos:Slots:0:ConnectionString=Host=a")]
    public void Each_provider_gets_the_register_service_beside_another_membership(string replica)
    {
        foreach (var section in Sections)
        {
            using var silo = SettingsHost.Silo(
                [replica, $"Orleans:{section}:ProviderType=CasPaxos"], static own => own.UseLocalhostClustering());

            Assert.Empty(silo.Validate());
            Assert.Equal("Host=a", Assert.Single(silo.Get<CasPaxosOptions>().Slots).ConnectionString);
        }
    }

    [Fact]
    public void On_nodes_the_sections_add_only_their_own_providers()
    {
        string[] settings =
        [
            Clustering, "CasPaxos:Cluster:Nodes:0=http://a:7070", $"CasPaxos:Cluster:ClientSecrets:0={Guid.NewGuid()}",
            $"CasPaxos:Cluster:ClusterSecrets:0={TestNodes.ClusterSecret}",
        ];
        using var silo = SettingsHost.Silo(settings, static _ => { });
        using var client = SettingsHost.Client(settings, static _ => { });

        Assert.Empty(silo.Validate().Concat(client.Validate()));
        Assert.IsType<CasPaxosMembershipTable>(silo.Services.GetService<IMembershipTable>());
        Assert.Null(silo.Services.GetKeyedService<IGrainStorage>("Default"));
        Assert.IsType<NodeGatewayList>(client.Services.GetService<IGatewayListProvider>());
    }

    [Fact]
    public void A_section_that_the_code_names_replaces_the_usual_one()
    {
        string[] usual = ["CasPaxos:Cluster:Nodes:0=http://a:7070", "CasPaxos:Cluster:Zone=a"];
        using var silo = SettingsHost.Silo(
            [.. Providers, .. usual, "Own:Databases:0=Host=b"],
            static own => own.UseCasPaxosCluster(own.Configuration.GetSection("Own")));

        Assert.Equal("Host=b", Assert.Single(silo.Get<CasPaxosOptions>().Slots).ConnectionString);
        Assert.Null(silo.Get<CasPaxosClusterOptions>().Zone);
    }

    [Theory]
    [InlineData("Streaming:events")]
    [InlineData("Journaling:Default")]
    [InlineData("Reminders")]
    public async Task A_provider_without_replicas_says_where_to_name_them(string section)
    {
        await using var scope = new TestScope();

        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(() => DatabaseListTests.StartAsync(
            scope,
            [$"Orleans:{section}:ProviderType=CasPaxos"],
            silo => silo.UseLocalhostClustering(scope.NextPort(), 0)));

        Assert.Contains("List the replicas in CasPaxos:Cluster:Databases", failure.Message);
    }

    private static async Task RunAsync(string list)
    {
        await using var scope = new TestScope();
        var databases = await DatabaseListTests.ShareAsync(scope);
        string[] settings =
        [
            .. Providers, "Orleans:Streaming:events:Queues=1",
            .. databases.Select((text, index) => $"{list}:{index}={text}"),
        ];
        var silo = await DatabaseListTests.StartAsync(scope, settings, static _ => { });
        var client = scope.AddClient(
            SettingsHost.Client(settings, static own => own.BePatient()), static host => host.Built.StopAsync());
        await client.Built.StartAsync();
        var cluster = client.Services.GetRequiredService<IClusterClient>();
        var note = cluster.GetGrain<INoteGrain>("note");
        var stream = cluster.GetStreamProvider("events").GetStream<string>("orders", "ada");
        var received = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var journal = silo.Services.GetRequiredService<IJournalStorageProvider>().CreateStorage(new("journal"));

        await note.WriteAsync("kept");
        await stream.SubscribeAsync((item, _) => Task.FromResult(received.TrySetResult(item)));
        await stream.OnNextAsync("apples");

        Assert.Equal("kept", await note.ReadAsync());
        Assert.Empty(await note.ListAsync());
        Assert.Equal("apples", await received.Task.WaitAsync(TimeSpan.FromMinutes(3)));
        Assert.True(await journal.CreateIfNotExistsAsync());
        foreach (var prefix in (string[])["grains/", ReservedKeys.Directory])
        {
            var stored = await silo.Services.GetRequiredService<IRegisterClient>().ListAsync(new ListQuery(prefix));
            Assert.Contains(stored.Registers, static one => one.Key.Text.Contains("note", StringComparison.Ordinal));
        }
    }
}
