using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using CasPaxos.Grpc.Wire;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Grpc.Serving;

/// <summary>
/// Serves the acceptor of this node to other processes. It is separate from any web server of the application, because
/// it must start before the node joins the cluster, and stop after the node has left.
/// </summary>
internal sealed class AcceptorServer : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly WebApplication _application;
    private readonly AcceptorServerOptions _options;
    private readonly ServerLog _log;

    /// <summary>Makes a server. It does not listen yet.</summary>
    /// <param name="slot">The slot to serve. The caller disposes it after this server.</param>
    /// <param name="options">The address, the credentials and the limits.</param>
    /// <param name="loggers">For this server and for Kestrel.</param>
    /// <param name="time">The clock; null for the system's clock.</param>
    /// <exception cref="ArgumentException">
    /// An option is outside its range, or clients could not be authenticated.
    /// </exception>
    public AcceptorServer(
        HostedSlot slot, AcceptorServerOptions options, ILoggerFactory loggers, TimeProvider? time = null)
    {
        options.Validate();
        _options = options;
        time ??= TimeProvider.System;
        var log = _log = new ServerLog(loggers.CreateLogger<AcceptorServer>(), time);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(Configure);
        DescriptorReserve.AddTo(builder.Services, isNodeServer: true);
        builder.Services.AddSingleton<ILoggerFactory>(new WarningLoggers(loggers));
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.AddRoutingCore();
        builder.Services.AddGrpc(grpc =>
        {
            grpc.MaxReceiveMessageSize = options.FrameBytesMax;
            grpc.MaxSendMessageSize = null;
        });

        var tls = options.Security.Tls;
        builder.Services.AddSingleton(new AcceptorService(
            new SessionServer(
                $"caspaxos.v1.{nameof(Wire.Acceptor)}",
                options.Security.Secrets is null ? null : options.Security.ReadSecrets,
                http => tls is not null && tls.IsNode(http.Connection.ClientCertificate),
                options,
                log,
                _stopping.Token),
            () => new NodeRequests(slot, time)));
        var clients = new NodeSecurity { Secrets = options.ClientSecrets, Tls = tls };
        builder.Services.AddSingleton(new GatewayService(
            new SessionServer(
                $"caspaxos.v1.{nameof(Wire.Gateways)}",
                clients.Secrets is null ? null : clients.ReadSecrets,
                http => http.Connection.ClientCertificate is not null, // The TLS handshake has checked its issuer.
                options,
                log,
                _stopping.Token),
            slot,
            options.Gateways));

        _application = builder.Build();
        _application.Use((context, next) =>
        {
            StrangerLimit.Set(context);
            return next(context);
        });
        _application.UseRouting();
        _application.MapGrpcService<AcceptorService>();
        if (options.Gateways is not null)
        {
            _application.MapGrpcService<GatewayService>();
        }
    }

    /// <summary>The port on which the server listens; 0 before <see cref="StartAsync"/>.</summary>
    public int Port { get; private set; }

    /// <summary>Starts to listen.</summary>
    /// <exception cref="IOException">The address is in use, or does not belong to this machine.</exception>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        await _application.StartAsync(cancellationToken);
        var addresses = _application.Services.GetRequiredService<IServer>().Features
            .GetRequiredFeature<IServerAddressesFeature>().Addresses;
        Port = BindingAddress.Parse(addresses.Single()).Port;
    }

    /// <summary>
    /// Ends all sessions, and stops listening. Waits up to <see cref="AcceptorServerOptions.StopGrace"/> for the
    /// answers to requests in flight.
    /// </summary>
    public async Task StopAsync(CancellationToken cancellationToken = default)
    {
        await _stopping.CancelAsync();
        await _application.StopAsync(cancellationToken);
    }

    /// <summary>Stops the server if it still runs.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _application.DisposeAsync();
        _stopping.Dispose();
    }

    private void Configure(KestrelServerOptions kestrel)
    {
        kestrel.AddServerHeader = false;
        kestrel.Limits.MaxConcurrentConnections = _options.ConnectionsMax;
        kestrel.Limits.RequestHeadersTimeout = _options.GreetingMax;
        kestrel.Limits.KeepAliveTimeout = _options.GreetingMax; // Applies to connections without a session.
        kestrel.Limits.MaxRequestHeadersTotalSize = 8 * 1024;
        kestrel.Limits.Http2.MaxStreamsPerConnection = 1; // Each session has its own connection.
        kestrel.Limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(10);
        kestrel.Limits.Http2.KeepAlivePingTimeout = TimeSpan.FromSeconds(10);
        switch (_options.Listen)
        {
            case DnsEndPoint localhost:
                kestrel.ListenLocalhost(localhost.Port, Configure);
                break;
            case IPEndPoint any when any.Address.Equals(IPAddress.IPv6Any):
                kestrel.ListenAnyIP(any.Port, Configure);
                break;
            default:
                kestrel.Listen(_options.Listen, Configure);
                break;
        }
    }

    private void Configure(ListenOptions listen)
    {
        listen.Protocols = HttpProtocols.Http2;
        if (_options.Security.Tls is { } tls)
        {
            listen.UseHttps(new TlsHandshakeCallbackOptions
            {
                HandshakeTimeout = _options.GreetingMax,
                OnConnection = context => ValueTask.FromResult(Handshake(tls, context.Connection.RemoteEndPoint)),
            });
        }
    }

    private SslServerAuthenticationOptions Handshake(NodeTls tls, EndPoint? peer)
    {
        var ssl = new SslServerAuthenticationOptions
        {
            ClientCertificateRequired = true, // This only asks for one. Clients with a secret need none.
            RemoteCertificateValidationCallback = (_, theirs, chain, errors) =>
            {
                if (theirs is null || tls.FindProblem((X509Certificate2)theirs, chain, errors) is not { } problem)
                {
                    return true;
                }

                _log.Refused($"{peer}", $"its certificate is not trusted: {problem}");
                return false;
            },
        };
        tls.ApplyTo(ssl);
        return ssl;
    }

    /// <summary>
    /// Ignores signals to the process, such as SIGTERM. The application handles them, and stops this server last.
    /// </summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}

/// <summary>Serves the sessions of other nodes and of tools.</summary>
internal sealed class AcceptorService(SessionServer sessions, Func<IRequests> newRequests)
    : Wire.Acceptor.AcceptorBase
{
    public override Task Talk(
        IAsyncStreamReader<Frame> requestStream,
        IServerStreamWriter<Frame> responseStream,
        ServerCallContext context) =>
        sessions.RunAsync(requestStream, responseStream, context, newRequests());
}

/// <summary>Serves the sessions of clients that look for gateways. These clients can request nothing else.</summary>
internal sealed class GatewayService(
    SessionServer sessions, HostedSlot slot, Func<OrleansIds, CancellationToken, Task<FoundGateways>>? gateways)
    : Gateways.GatewaysBase, IRequests
{
    public override Task Talk(
        IAsyncStreamReader<Frame> requestStream,
        IServerStreamWriter<Frame> responseStream,
        ServerCallContext context) =>
        sessions.RunAsync(requestStream, responseStream, context, this);

    public async Task AnswerAsync(Request request, ReplyStream reply, CancellationToken cancellationToken)
    {
        if (request.KindCase != Request.KindOneofCase.ListGateways)
        {
            throw new MalformedException($"Clients may request only the gateways, not {request.KindCase}.");
        }

        var found = await gateways!(
            new(request.ListGateways.ServiceId, request.ListGateways.ClusterId), cancellationToken);
        var list = new GatewayList
        {
            Uris = { found.Uris.Select(uri => uri.AbsoluteUri) },
            Zones = { found.Zones },
            OwnClusterId = found.NodesClusterId,
        };
        if ((await slot.Store.ProbeAsync(cancellationToken)).Identity?.Configuration is { } configuration)
        {
            // Clients do not learn where databases are.
            list.Epoch = configuration.Epoch;
            list.Nodes.AddRange(configuration.Members.Select(member => member.Address)
                .Where(address => address?.Split("://") is ["http" or "https", _]));
        }

        await reply.EndAsync(new Reply { Gateways = list });
    }
}
