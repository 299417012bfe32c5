using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Testing;

/// <summary>One silo of a <see cref="TestCluster"/>. Dispose it to stop it before its scope ends.</summary>
public sealed class TestSilo : IAsyncDisposable
{
    /// <summary>Has all rights in a cluster with the console.</summary>
    public const string AdminToken = "a-token-of-an-admin-that-is-only-a-test";

    private readonly TestCluster _cluster;
    private readonly IHost _host;
    private bool _hasStarted;
    private Task? _stopped;

    internal TestSilo(TestCluster cluster, Action<ISiloBuilder> configure)
    {
        _cluster = cluster;
        _host = cluster.Spec.HasConsole ? BuildWithConsole(Configure) : new HostBuilder().UseOrleans(Configure).Build();

        void Configure(ISiloBuilder builder)
        {
            cluster.Spec.Store.Attach(builder, this, cluster);
            configure(builder);
        }
    }

    public IServiceProvider Services => _host.Services;

    public IClusterClient Client => Get<IClusterClient>();

    /// <summary>While true, its reads and writes of registers fail. Needs <see cref="TestStore.Memory"/>.</summary>
    public bool IsCutOff
    {
        get;
        set => field = !value || _cluster.Spec.Store is TestStore.Memory
            ? value
            : throw new NotSupportedException("Only a store in memory can be cut off. Pause or kill its servers.");
    }

    public T Get<T>()
        where T : notnull => Services.GetRequiredService<T>();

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

    /// <summary>Reconnects it to its store, and stops it in order. A second call waits for the first.</summary>
    public ValueTask DisposeAsync() => new(_stopped ??= StopAsync());

    internal async Task StartAsync()
    {
        await _host.StartAsync();
        _hasStarted = true;
    }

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

    private async Task StopAsync()
    {
        IsCutOff = false;
        using var host = _host;
        if (_hasStarted)
        {
            await host.StopAsync();
        }
    }
}
