using System.Net;
using System.Text;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Console.Tests;

/// <summary>Three nodes in their own processes, an application's silo in this one, and a browser.</summary>
public sealed class ConsoleCluster : IAsyncLifetime
{
    public const string Admin = "admin-0123456789abcdef0123456789abcdef";

    /// <summary>May read and write the keys under shop/, but is no admin.</summary>
    public const string Tenant = "tenant-0123456789abcdef0123456789abcdef";

    /// <summary>An admin without rights to any register.</summary>
    public const string Operator = "operator-0123456789abcdef0123456789abcdef";

    internal static readonly Dictionary<string, string> Rules = new()
    {
        ["CasPaxos:Access:0:Name"] = "ada",
        ["CasPaxos:Access:0:Token"] = Admin,
        ["CasPaxos:Access:0:Rights"] = "Write, Admin",
        ["CasPaxos:Access:1:Name"] = "shop",
        ["CasPaxos:Access:1:Token"] = Tenant,
        ["CasPaxos:Access:1:Prefix"] = "shop/",
        ["CasPaxos:Access:1:Rights"] = "Write",
        ["CasPaxos:Access:2:Name"] = "operator",
        ["CasPaxos:Access:2:Token"] = Operator,
        ["CasPaxos:Access:2:Rights"] = "Admin",
    };

    private readonly TestScope _scope = new();
    private readonly Browser _browser = new();

    /// <summary>Silo 0 has access rules and the console. Silo 1 has only the console, and silo 2 has neither.</summary>
    public SiloProcessCluster Silos { get; private set; } = null!;

    public WebApplication Application { get; private set; } = null!;

    /// <summary>The console that the application has mapped.</summary>
    public string Url => $"{Application.Urls.Single()}/ops/console/";

    public IRegisterClient Registers => Get<IRegisterClient>();

    public T Get<T>()
        where T : notnull => Application.Services.GetRequiredService<T>();

    public async ValueTask InitializeAsync()
    {
        _scope.AddClient(_browser);
        Silos = await SiloProcessCluster.StartNodesAsync(new()
        {
            SettingsOf = static silo => new Dictionary<string, string>(silo == 0 ? Rules : [])
            {
                ["CasPaxos:VerifyRepairs"] = "false", // A test repairs a copy of the last node itself.
                ["CasPaxos:Cluster:CatchUpInterval"] = silo < 2 ? "00:00:02" : "00:00:00",
                ["AllowedHosts"] = "rebound.example", // The console itself must refuse this name.
                ["Silo:Console"] = $"{silo < 2}",
                ["Silo:Prometheus"] = $"{silo < 2}",
            },
            ConfigureClient = static client => client.AddCasPaxos(options => options.Token = Admin),
        });
        _scope.AddSilo(Silos);
        var builder = WebApplication.CreateBuilder(
            ["--urls=http://127.0.0.1:0", "--CasPaxos:Timeout=00:02:00", "--CasPaxos:Compress=false"]);
        builder.Logging.ClearProviders();
        builder.Configuration.AddInMemoryCollection(Rules.Concat(TestNodes.SettingsOf(Silos.Nodes, node: null, ""))!);
        builder.UseOrleans(silo => silo
            .UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster"))
            .AddCasPaxos(builder.Configuration.GetSection("CasPaxos"))
            .ConfigureEndpoints(IPAddress.Loopback, _scope.NextPort(), gatewayPort: 0)
            .Configure<SiloOptions>(options => options.SiloName = "web-0")
            .Configure<ClusterOptions>(
                cluster => cluster.ClusterId = cluster.ServiceId = SiloProcessCluster.ClusterId));
        Application = _scope.AddSilo(builder.Build(), static application => application.StopAsync());
        Application.MapCasPaxosConsole("/ops/console");
        await Application.StartAsync();
    }

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    public Task PutAsync(string key, string value) => PutAsync(key, Encoding.UTF8.GetBytes(value));

    public Task PutAsync(string key, byte[] value) =>
        Eventually.HoldsAsync(async () => await Registers.PutAsync(new(key), value) is Outcome.Applied);

    public async Task<byte[]> ReadAsync(string key) =>
        ((Outcome.Applied)await Registers.GetAsync(new(key))).Current.Payload.ToArray();

    /// <summary>Opens a page in a new browser profile, and signs in with the keyboard.</summary>
    internal Task<Visitor> OpenAsync(string page, string? token = Admin, string? console = null) =>
        _browser.OpenAsync(page, token, console ?? Url);
}

[CollectionDefinition(nameof(ConsoleCluster))]
public sealed class SharedConsoleCluster : ICollectionFixture<ConsoleCluster>;

public interface IBasketGrain : IGrainWithIntegerKey
{
    Task FillAsync(string item);
}

public sealed class BasketGrain([PersistentState("items")] IPersistentState<List<string>> items)
    : Grain, IBasketGrain, IRemindable
{
    public async Task FillAsync(string item)
    {
        items.State = [item];
        await items.WriteStateAsync();
        await this.RegisterOrUpdateReminder(item, TimeSpan.FromDays(1), TimeSpan.FromDays(7));
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}
