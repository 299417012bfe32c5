using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Testing;

/// <summary>One silo of a <see cref="TestCluster"/>, and its services. Dispose it to stop it early.</summary>
public sealed class TestSilo : IKeyedServiceProvider, IAsyncDisposable
{
    /// <summary>Has all rights in a cluster with the console.</summary>
    public const string AdminToken = "a-token-of-an-admin-that-is-only-a-test";

    private readonly TestCluster _cluster;
    private readonly IHost _host;
    private bool _ownsCluster;
    private Task? _started;
    private Task? _stopped;

    internal TestSilo(TestCluster cluster, int number, Action<ISiloBuilder> configure)
    {
        _cluster = cluster;
        Number = number;
        _host = cluster.Spec.HasConsole ? BuildWithConsole(Configure) : new HostBuilder().UseOrleans(Configure).Build();

        void Configure(ISiloBuilder builder)
        {
            ApplySpec(builder, cluster.Spec);
            configure(builder);
        }
    }

    public int Number { get; }

    public IServiceProvider Services => _host.Services;

    public IClusterClient Client => Get<IClusterClient>();

    public SiloAddress Address => Get<ILocalSiloDetails>().SiloAddress;

    /// <summary>While true, its reads and writes of registers fail. Needs <see cref="TestStore.Memory"/>.</summary>
    public bool IsCutOff
    {
        get;
        set => field = !value || _cluster.Spec.Store is TestStore.Memory
            ? value
            : throw new NotSupportedException("Only a store in memory can be cut off. Pause or kill its servers.");
    }

    internal bool IsRunning => _started is { IsCompletedSuccessfully: true } && _stopped is null;

    /// <summary>Starts a cluster that ends when its silo is disposed.</summary>
    public static async Task<TestSilo> StartAsync(ClusterSpec spec)
    {
        var silo = (await TestCluster.StartAsync(spec)).Silo;
        silo._ownsCluster = true;
        return silo;
    }

    public T Get<T>()
        where T : notnull => Services.GetRequiredService<T>();

    public object? GetService(Type serviceType) => Services.GetService(serviceType);

    public object? GetKeyedService(Type serviceType, object? serviceKey) =>
        ((IKeyedServiceProvider)Services).GetKeyedService(serviceType, serviceKey);

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
        Services.GetRequiredKeyedService(serviceType, serviceKey);

    /// <summary>Returns a client of the console. Needs <see cref="ClusterSpec.HasConsole"/>.</summary>
    public async Task<HttpClient> SignInAsync(string token = AdminToken)
    {
        var address = new Uri($"{((WebApplication)_host).Urls.Single()}/console/");
        var browser = _cluster.Scope.AddClient(new HttpClient { BaseAddress = address });
        using var form = new FormUrlEncodedContent([new("token", token)]);
        using var answer = await browser.PostAsync("sign-in?next=registers", form);
        answer.EnsureSuccessStatusCode();
        return browser;
    }

    /// <summary>Starts a silo of <see cref="TestCluster.Build"/>. A second call waits for the first.</summary>
    public Task StartAsync() => _started ??= _host.StartAsync();

    /// <summary>Reconnects it to its store, and stops it in order. A second call waits for the first.</summary>
    public ValueTask DisposeAsync() => _ownsCluster ? _cluster.DisposeAsync() : new(StopAsync());

    internal Task StopAsync() => _stopped ??= Task.Run(async () =>
    {
        IsCutOff = false;
        await using var disposal = (IAsyncDisposable)_host;
        if (_started is { IsCompletedSuccessfully: true })
        {
            await _host.StopAsync();
        }
    });

    private static WebApplication BuildWithConsole(Action<ISiloBuilder> configure)
    {
        var builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo => configure(silo.Configure<CasPaxosOptions>(static options => options.Access.Add(
            new() { Name = "ada", Token = AdminToken, Rights = AccessRights.Write | AccessRights.Admin }))));
        var application = builder.Build();
        application.MapCasPaxosConsole();
        return application;
    }

    private void ApplySpec(ISiloBuilder builder, ClusterSpec spec)
    {
        spec.Store.Attach(builder.BeCheap(), this, _cluster);
        builder.Configure<ClusterOptions>(ids =>
        {
            ids.ServiceId = spec.ServiceId ?? ids.ServiceId;
            ids.ClusterId = spec.ClusterId ?? ids.ClusterId;
        });
        if (spec.IsPatient)
        {
            builder.BePatient();
        }

        if (spec.Log is not null)
        {
            builder.Services.AddSingleton(spec.Log);
        }

        spec.ConfigureByNumber?.Invoke(builder, Number);
    }
}
