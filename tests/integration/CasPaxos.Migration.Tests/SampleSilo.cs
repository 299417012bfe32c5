using System.Net;
using System.Text;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Migration.Tests;

/// <summary>A silo of today with the settings of Samples/Writer.cs, and what it must find.</summary>
internal sealed class SampleSilo(TestScope scope, IHost host, Dictionary<string, string> etags) : IAsyncDisposable
{
    public static readonly string Secret = new('s', 64);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public IServiceProvider Services => host.Services;

    public IRegisterClient Registers => Services.GetRequiredService<IRegisterClient>();

    public static Task<SampleSilo> StartAsync(Sample sample, Action<ISiloBuilder>? add = null) => StartAsync(
        sample.Release, sample.Cluster, [.. Sample.Slots.Select(sample.ConnectionString)], sample.Databases, add);

    /// <param name="release">The commit that wrote the sample.</param>
    /// <param name="cluster">The name of the cluster in the sample.</param>
    /// <param name="databases">The connection strings of the replicas.</param>
    /// <param name="natives">How many of them come before those in grain storage.</param>
    /// <param name="add">Adds further providers.</param>
    public static Task<SampleSilo> StartAsync(
        string release, string cluster, string[] databases, int natives, Action<ISiloBuilder>? add = null) =>
        StartAsync(release, cluster, (silo, scope) =>
        {
            Configure(silo, databases, natives, scope);
            add?.Invoke(silo);
        });

    public static Task<SampleSilo> StartNodeAsync(string release, string node, string dataDirectory) =>
        StartAsync(release, "node", (silo, _) => silo.UseCasPaxosCluster(options =>
        {
            options.Nodes.Add(options.Node = node);
            options.ClusterSecrets.Add(Secret);
            (options.DataDirectory, options.AllowAnyFileSystem) = (dataDirectory, true);
        }).Configure<Orleans.CasPaxosOptions>(static options => options.Timeout = Patience));

    private static void Configure(ISiloBuilder silo, string[] databases, int natives, TestScope scope)
    {
        foreach (var slot in Sample.Slots.Skip(natives))
        {
            silo.AddCasPaxosAdoNetSlot($"slot{slot}", options =>
                (options.Invariant, options.ConnectionString) = ("Npgsql", databases[slot]));
        }

        silo.Services.AddOptions<AdoNetGrainStorageOptions>("slot1").Configure<Serializer>(
            (options, serializer) => options.GrainStorageSerializer = new OrleansGrainStorageSerializer(serializer));
        silo.AddCasPaxosGrainStorageAsDefault().AddCasPaxos(options =>
        {
            (options.AllowSharedServer, options.Timeout, options.AcceptorTimeout) = (true, Patience, Patience / 3);
            foreach (var slot in Sample.Slots)
            {
                options.Slots.Add(slot < natives
                    ? new() { ConnectionString = databases[slot] }
                    : new() { GrainStorage = $"slot{slot}", Incarnation = new Guid(slot + 1, 0, 0, new byte[8]) });
            }
        });
        if (natives == 3)
        {
            silo.UseCasPaxosClustering(options =>
            {
                (options.AllowSharedServer, options.Timeout) = (true, Patience);
                databases.ToList().ForEach(options.ConnectionStrings.Add);
            });
            silo.AddCasPaxosGrainDirectory("registers", (Orleans.CasPaxosGrainDirectoryOptions _) => { });
        }
        else
        {
            silo.UseLocalhostClustering(scope.NextPort(), scope.NextPort(), serviceId: "shop", clusterId: "shop");
        }

        if (natives > 0)
        {
            silo.UseCasPaxosReminders();
        }
    }

    private static async Task<SampleSilo> StartAsync(
        string release, string cluster, Action<ISiloBuilder, TestScope> configure)
    {
        var scope = new TestScope();
        var host = new HostBuilder().UseOrleans(silo => configure(silo
            .Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = "shop")
            .Configure<ClusterMembershipOptions>(options => options.DefunctSiloCleanupPeriod = null)
            .ConfigureEndpoints(IPAddress.Loopback, scope.NextPort(), scope.NextPort()), scope)).Build();
        await host.StartAsync();
        scope.AddSilo(host, static one => one.StopAsync());
        return new SampleSilo(scope, host, Sample.ETagsOf(release, cluster));
    }

    public async Task<Snapshot> ReadAsync(string key) =>
        Assert.IsType<Outcome.Applied>(await Registers.GetAsync(new(key))).Current;

    public async Task HasAsync(string key, string value)
    {
        var found = await ReadAsync(key);
        Assert.Equal((value, etags[key]), (Encoding.UTF8.GetString(found.Payload.Span), $"{found.ETag}"));
    }

    /// <summary>Checks the values, the tombstone and the grain state that every sample has, and changes them.</summary>
    public async Task HasRegistersAsync()
    {
        await HasAsync("greeting", "good morning");
        await HasAsync("empty", "");
        await HasAsync("counter", "40");
        var large = await ReadAsync("schlüssel/🔑");
        Assert.Equal(Enumerable.Range(0, 20_000).Select(i => (byte)i), large.Payload.ToArray());
        Assert.Equal(etags["schlüssel/🔑"], $"{large.ETag}");
        Assert.False((await ReadAsync("deleted")).Exists);
        var (storage, grain) = (Services.GetRequiredKeyedService<IGrainStorage>("Default"), Customer("ada/1 ü"));
        var state = new GrainState<string>();
        await storage.ReadStateAsync("basket", grain, state);
        Assert.Equal(("three apples", etags["grain state"]), (state.State, state.ETag));

        await storage.WriteStateAsync("basket", grain, state);
        Assert.True(ETag.TryParse(etags["greeting"], out var etag));
        var swapped = await Registers.CompareAndSwapAsync(new("greeting"), etag, "good night"u8.ToArray());
        Assert.Equal(etag with { Version = 3 }, Assert.IsType<Outcome.Applied>(swapped).ETag);
        var again = await Registers.CreateAsync(new("deleted"), "back"u8.ToArray());
        Assert.Equal(3, Assert.IsType<Outcome.Applied>(again).ETag.Version); // It continues from the tombstone.
    }

    public async Task HasRemindersAsync()
    {
        var table = Services.GetRequiredService<IReminderTable>();
        var all = (await table.ReadRows(0, 0)).Reminders.OrderBy(one => $"{one.GrainId}{one.ReminderName}").ToList();

        (string Grain, string Name)[] expected = [("ada/1 ü", "pay"), ("ada/1 ü", "ship / größe"), ("bob", "pay")];
        Assert.Equal(
            expected.Select(one => (Customer(one.Grain), one.Name, (string?)etags[$"reminder {one.Grain} {one.Name}"])),
            all.Select(one => (one.GrainId, one.ReminderName, (string?)one.ETag)));
        Assert.All(all, one => Assert.Equal(
            ("2100-01-02T03:04:05.0000000Z", TimeSpan.FromMinutes(90)), ($"{one.StartAt:O}", one.Period)));
        Assert.Equal(3, await Registers.ListAllAsync("reminders/").CountAsync());
        Assert.True(await table.RemoveRow(Customer("bob"), "pay", etags["reminder bob pay"]));
    }

    public async Task HasMembershipAsync()
    {
        var table = await Services.GetRequiredService<IMembershipTable>().ReadAllAsync(default);
        Assert.Equal(SiloStatus.Dead, table.Members.Single(row => row.Item1.SiloName == "writer").Item1.Status);
    }

    public Task WriteBasketAsync(string customer, string content) => Services
        .GetRequiredKeyedService<IGrainStorage>("Default")
        .WriteStateAsync("basket", Customer(customer), new GrainState<string>(content));

    public static GrainId Customer(string key) => GrainId.Create("customer", key);

    public async ValueTask DisposeAsync()
    {
        await scope.DisposeAsync();

        // Orleans' provider and EF Core use the pools of the process, which keep idle connections for five minutes.
        // Each test has databases of its own, so these would add up to the limit of the shared server.
        NpgsqlConnection.ClearAllPools();
    }
}
