using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace CasPaxos.Testing;

/// <summary>How a <see cref="TcpProxy"/> treats the data that it gets.</summary>
public enum ProxyMode
{
    /// <summary>Forwards everything after <see cref="TcpProxy.Delay"/>.</summary>
    Pass,

    /// <summary>Discards everything in both directions. Connections stay open.</summary>
    BlackHole,

    /// <summary>Forwards requests to the server, and discards its replies.</summary>
    LoseReplies,

    /// <summary>
    /// Forwards the next statement, discards the reply and closes the connection. Then forwards everything again. A
    /// server sends a short reply only after the commit, so the statement was executed.
    /// </summary>
    CutBeforeReply,

    /// <summary>Closes all connections, and each new one at once.</summary>
    Refuse,
}

/// <summary>A proxy between a client and a server on this machine. It can delay or lose data.</summary>
public sealed class TcpProxy : IAsyncDisposable
{
    private readonly IPAddress _address;
    private readonly CancellationTokenSource _end = new();
    private readonly ConcurrentDictionary<Link, byte> _links = new();
    private TcpListener _listener;
    private Task _accepting;
    private int _mode;
    private long _delayTicks;
    private int _cuts;

    /// <summary>Starts to listen on a free port.</summary>
    /// <param name="targetPort">The port of the server.</param>
    /// <param name="address">The address on which the proxy listens; null for 127.0.0.1.</param>
    /// <param name="port">
    /// 0 lets the system choose. A proxy that will <see cref="ListenAgain"/> needs one of <see cref="FreePorts"/>,
    /// because the system may give its own ports to others meanwhile.
    /// </param>
    public TcpProxy(int targetPort, IPAddress? address = null, int port = 0)
    {
        (TargetPort, _address) = (targetPort, address ?? IPAddress.Loopback);
        _listener = new TcpListener(_address, port);
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _accepting = AcceptAsync(_listener);
    }

    /// <summary>The address of the server, if it is not 127.0.0.1.</summary>
    public IPAddress Target { get; init; } = IPAddress.Loopback;

    /// <summary>The port of the server. A change leaves the open connections as they are.</summary>
    public int TargetPort { get; set; }

    /// <summary>Changes each piece of data in place. The second argument is true for one to the server.</summary>
    public Action<Memory<byte>, bool>? Rewrite { get; set; }

    /// <summary>The port on which the proxy listens.</summary>
    public int Port { get; }

    /// <summary>The delay of each piece of data, in each direction.</summary>
    public TimeSpan Delay
    {
        get => TimeSpan.FromTicks(Interlocked.Read(ref _delayTicks));
        set => Interlocked.Exchange(ref _delayTicks, value.Ticks);
    }

    /// <summary>The current mode. A change takes effect at once.</summary>
    public ProxyMode Mode
    {
        get => (ProxyMode)Volatile.Read(ref _mode);
        set
        {
            Volatile.Write(ref _mode, (int)value);
            if (value == ProxyMode.Refuse)
            {
                CutAll();
            }
        }
    }

    /// <summary>The number of connections that were closed by <see cref="ProxyMode.CutBeforeReply"/>.</summary>
    public int Cuts => Volatile.Read(ref _cuts);

    /// <summary>Closes all current connections.</summary>
    public void CutAll()
    {
        foreach (var link in _links.Keys)
        {
            link.Cut();
        }
    }

    /// <summary>Discards all data of the current connections, as a firewall does that has forgotten them.</summary>
    public void ForgetAll()
    {
        foreach (var link in _links.Keys)
        {
            link.IsForgotten = true;
        }
    }

    /// <summary>Closes all connections. New ones are refused by the system, until <see cref="ListenAgain"/>.</summary>
    public void StopListening()
    {
        _listener.Stop();
        CutAll();
    }

    /// <summary>Undoes <see cref="StopListening"/>.</summary>
    public void ListenAgain()
    {
        _listener = new TcpListener(_address, Port);
        _listener.Start();
        _accepting = AcceptAsync(_listener);
    }

    /// <summary>Stops listening, and closes all connections.</summary>
    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        _listener.Stop();
        CutAll();
        await _accepting;
        _listener.Dispose();
        _end.Dispose();
    }

    private async Task AcceptAsync(TcpListener listener)
    {
        while (!_end.IsCancellationRequested)
        {
            try
            {
                var client = await listener.AcceptTcpClientAsync(_end.Token);
                _ = CarryAsync(client);
            }
            catch (Exception failure) when (failure is OperationCanceledException or SocketException
                or ObjectDisposedException)
            {
                // The proxy was disposed, or the client closed its connection before it was accepted.
            }
            catch (InvalidOperationException)
            {
                return; // It no longer listens.
            }
        }
    }

    private async Task CarryAsync(TcpClient client)
    {
        using var server = new TcpClient();
        using (client)
        {
            var link = new Link(client, server);
            _links.TryAdd(link, 0);
            try
            {
                if (Mode != ProxyMode.Refuse)
                {
                    await server.ConnectAsync(Target, TargetPort);
                    client.NoDelay = server.NoDelay = true;
                    await Task.WhenAny(
                        PumpAsync(client.GetStream(), server.GetStream(), toServer: true, link),
                        PumpAsync(server.GetStream(), client.GetStream(), toServer: false, link));
                }
            }
            catch (SocketException)
            {
                // The server does not listen. The client sees that its connection is closed.
            }
            finally
            {
                link.Cut();
                _links.TryRemove(link, out _);
            }
        }
    }

    private async Task PumpAsync(NetworkStream from, NetworkStream to, bool toServer, Link link)
    {
        var buffer = new byte[65_536];
        var forwarded = Task.CompletedTask;
        try
        {
            int count;
            while ((count = await from.ReadAsync(buffer)) > 0)
            {
                var mode = link.IsForgotten ? ProxyMode.BlackHole : Mode;
                if (mode == ProxyMode.CutBeforeReply)
                {
                    link.StatementSent |= toServer;
                    if (!toServer && link.StatementSent)
                    {
                        // The server replies, so it has executed the statement. The client will not learn this.
                        Interlocked.Increment(ref _cuts);
                        Mode = ProxyMode.Pass;
                        link.Cut();
                        return;
                    }
                }

                if (mode == ProxyMode.BlackHole || (mode == ProxyMode.LoseReplies && !toServer))
                {
                    continue;
                }

                Rewrite?.Invoke(buffer.AsMemory(0, count), toServer);

                // Delayed data does not hold up the data behind it, as on a long cable.
                forwarded = ForwardAsync(forwarded, to, buffer[..count]);
                if (Delay == TimeSpan.Zero || forwarded.IsFaulted)
                {
                    await forwarded;
                }
            }

            await forwarded;
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            // One side has closed its connection. The proxy then closes the other one.
        }
    }

    private async Task ForwardAsync(Task earlier, NetworkStream to, byte[] data)
    {
        var due = Task.Delay(Delay);
        await earlier;
        await due;
        await to.WriteAsync(data);
    }

    private sealed class Link(TcpClient client, TcpClient server)
    {
        public bool StatementSent { get; set; }

        public bool IsForgotten { get; set; }

        public void Cut()
        {
            client.Close();
            server.Close();
        }
    }
}
