using System.Net;
using System.Reflection;
using System.Security.Cryptography.X509Certificates;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Silo.Tests;

/// <summary>An Orleans client of a <see cref="SiloProcessCluster"/>, like that of an application.</summary>
internal sealed class OrleansClient : IAsyncDisposable
{
    private readonly IHost _host;

    private OrleansClient(IHost host) => _host = host;

    public IClusterClient Grains => _host.Services.GetRequiredService<IClusterClient>();

    /// <summary>The options of the client's registers. They are read at every call.</summary>
    public GrainRegisterClientOptions Options =>
        _host.Services.GetRequiredService<IOptions<GrainRegisterClientOptions>>().Value;

    public IRegisterClient Registers => _host.Services.GetRequiredService<IRegisterClient>();

    /// <summary>Connects a client. Throws if this fails.</summary>
    /// <param name="gateway">The gateway of the silo.</param>
    /// <param name="certificate">The client's certificate; null for none.</param>
    /// <param name="tls">True to use TLS even without a certificate.</param>
    /// <param name="patience">How long it may take; null for a minute.</param>
    /// <param name="name">The name of the client; null for the name that Orleans chooses.</param>
    /// <param name="token">The client's token; null for none.</param>
    public static async Task<OrleansClient> ConnectAsync(
        IPEndPoint gateway, X509Certificate2? certificate = null, bool tls = false, TimeSpan? patience = null,
        string? name = null, string? token = null)
    {
        var limit = patience ?? TimeSpan.FromMinutes(1);
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.UseOrleansClient(client =>
        {
            client.UseStaticClustering(gateway);
            client.Configure<ClusterOptions>(cluster =>
                cluster.ClusterId = cluster.ServiceId = SiloProcessCluster.ClusterId);
            client.Configure<GatewayOptions>(gateways => gateways.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1));
            client.Configure<ConnectionOptions>(
                connections => connections.OpenConnectionTimeout = limit / 2);
            client.AddCasPaxos(options =>
            {
                options.Token = token;
                options.Timeout = SiloFixture.OperationTimeout;
            });
            if (tls || certificate is not null)
            {
                client.UseTls(options =>
                {
                    options.LocalCertificate = certificate;
                    options.AllowAnyRemoteCertificate(); // Only the silo's checks are tested.
                    options.OnAuthenticateAsClient = (_, authentication) => authentication.TargetHost = "silo";
                });
            }
        });
        var host = builder.Build();
        if (name is not null)
        {
            Rename(host, name);
        }

        try
        {
            await host.StartAsync().WaitAsync(limit);
            return new OrleansClient(host);
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    /// <summary>
    /// From now on, each message names another sender. The connections were opened under the client's own name. An
    /// attacker's program could do the same.
    /// </summary>
    public void PassFor(string name)
    {
        var orleans = Assembly.Load("Orleans.Core");
        var runtime = _host.Services.GetRequiredService(
            orleans.GetType("Orleans.OutsideRuntimeClient", throwOnError: true)!);
        var sender = runtime.GetType().GetProperty(
            "CurrentActivationAddress", BindingFlags.NonPublic | BindingFlags.Public | BindingFlags.Instance)!;
        var own = (GrainAddress)sender.GetValue(runtime)!;
        sender.SetValue(runtime, new GrainAddress
        {
            GrainId = GrainId.Create(own.GrainId.Type, IdSpan.Create(name)),
            ActivationId = own.ActivationId,
            SiloAddress = own.SiloAddress,
        });
    }

    /// <summary>Changes the name that Orleans has chosen. An attacker's client could do the same.</summary>
    private static void Rename(IHost host, string name)
    {
        var details = host.Services.GetRequiredService(
            Assembly.Load("Orleans.Core").GetType("Orleans.LocalClientDetails", throwOnError: true)!);
        var id = details.GetType().GetProperty("ClientId")!;
        var make = id.PropertyType.GetMethod("Create", [typeof(string)])!;
        details.GetType().GetField("<ClientId>k__BackingField", BindingFlags.NonPublic | BindingFlags.Instance)!
            .SetValue(details, make.Invoke(null, [name]));
    }

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
    }
}
