using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;

namespace CasPaxos.Grpc.Sessions;

/// <summary>
/// Opens the connection of one session. It notes how far it has come, because the exceptions of HTTP and gRPC do not
/// say why a connection failed.
/// </summary>
internal sealed class PeerConnection(PeerOptions options)
{
    private volatile Step _step;
    private volatile string? _problem;
    private volatile NodeTls? _tlsInUse;

    private enum Step
    {
        Resolving,
        Connecting,
        Handshaking,
        Greeting,
    }

    public SocketsHttpHandler NewHandler()
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ConnectCallback = ConnectAsync,
            ConnectTimeout = options.ConnectTimeout,
            PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
            InitialHttp2StreamWindowSize = 1024 * 1024, // With the usual 64 KiB, a page takes many round trips.
            KeepAlivePingDelay = options.KeepAlive,
            KeepAlivePingTimeout = options.KeepAlive,
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.Always,
        };
        if (options.Security.Tls is { } tls)
        {
            tls.ApplyTo(handler.SslOptions);
            handler.SslOptions.RemoteCertificateValidationCallback = Admits;
        }

        return handler;
    }

    /// <summary>Says why the session could not be opened.</summary>
    public string Describe(Exception failure)
    {
        var cause = failure is RpcException { Status.DebugException: { } inner } ? inner : failure;
        if (_problem is { } problem)
        {
            return problem;
        }

        if (cause is OperationCanceledException or TimeoutException)
        {
            return DescribeLate(options.ConnectTimeout);
        }

        if (cause is not (HttpRequestException or IOException or AuthenticationException))
        {
            return failure is RpcException answer ? DescribeAnswer(answer) : failure.Message;
        }

        var what = cause.GetBaseException().Message.TrimEnd('.');
        return (_step, _tlsInUse) switch
        {
            (Step.Handshaking, _) => $"the TLS handshake failed ({what}). If the node has no TLS, use http",
            (Step.Greeting, null) => $"it closed the connection ({what}). If the node has TLS, use https",

            // TLS does not tell a client why its certificate is refused.
            (Step.Greeting, { } tls) => $"it closed the connection after the TLS handshake ({what}). " +
                (tls.Current.FindKnownProblem() is { } own
                    ? $"It probably refuses the certificate of this process: {own}"
                    : "If it refuses the certificate of this process, its log says why"),
            _ => what,
        };
    }

    /// <summary>Says why a call has ended.</summary>
    public static string DescribeAnswer(RpcException answer) => answer.Status.DebugException is { } cause
        && answer.StatusCode == StatusCode.Unavailable
            ? cause.GetBaseException().Message
            : $"{answer.Status.Detail} ({answer.StatusCode})";

    private string DescribeLate(TimeSpan limit) => $"no session within {limit.TotalSeconds} s: " + _step switch
    {
        Step.Resolving => "its name was not resolved",
        Step.Connecting => "nothing answers at its address; the machine may be down, or behind a firewall",
        Step.Handshaking => "it accepts the connection, but does not finish the TLS handshake",
        _ => "it accepts the connection, but does not answer",
    };

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken stop)
    {
        var (host, port) = (context.DnsEndPoint.Host, context.DnsEndPoint.Port);
        using var dial = CancellationTokenSource.CreateLinkedTokenSource(stop);
        try
        {
            var addresses = IPAddress.TryParse(host, out var ip) ? [ip] : await Dns.GetHostAddressesAsync(host, stop);
            _step = Step.Connecting;
            dial.CancelAfter(options.DialTimeout ?? Timeout.InfiniteTimeSpan);
            var socket = await Dialer.ConnectAsync(addresses, port, dial.Token);
            _tlsInUse = context.InitialRequestMessage.RequestUri?.Scheme == Uri.UriSchemeHttp
                ? null
                : options.Security.Tls;
            _step = _tlsInUse is null ? Step.Greeting : Step.Handshaking;
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            _problem = DescribeLate(options.DialTimeout!.Value);
            throw new IOException(_problem);
        }
        catch (Exception failure) when (failure is SocketException or IOException)
        {
            _problem = _step == Step.Resolving
                ? $"the host '{host}' is unknown ({failure.Message})"
                : failure.Message;
            throw;
        }
    }

    private bool Admits(object sender, X509Certificate? theirs, X509Chain? chain, SslPolicyErrors errors)
    {
        var tls = options.Security.Tls!;
        var problem = theirs is X509Certificate2 whole
            ? tls.FindProblem(whole, chain, errors) ?? tls.FindNameProblem(whole)
            : "it has none";
        (_problem, _step) = (problem is null ? null : $"its certificate is refused: {problem}", Step.Greeting);
        return problem is null;
    }
}
