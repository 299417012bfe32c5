using System.Net;
using System.Net.Sockets;
using CasPaxos.Orleans.Failover;

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>A silo whose thread pool is blocked shows life for a while (rule F7).</summary>
public sealed class SpareHeartbeatsTests : IDisposable
{
    private readonly Socket _connection = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly SpareHeartbeats _spare = new();
    private readonly Socket _receiver;

    public SpareHeartbeatsTests()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        _connection.Connect(listener.LocalEndpoint);
        _receiver = listener.AcceptSocket();
    }

    public void Dispose()
    {
        _connection.Dispose();
        _receiver.Dispose();
    }

    [Theory]
    [InlineData(3, 0)] // The receiver must first miss the heartbeats, or it would never call the silo.
    [InlineData(4, 1)]
    [InlineData(30, 1)]
    [InlineData(31, 0)] // A pool that stays blocked must not keep its silo alive.
    public async Task A_spare_is_sent_from_4_to_30_seconds_after_the_last_one_of_the_pool(int seconds, int sent)
    {
        _spare.OnSent(_connection, TimeSpan.Zero);

        _spare.RunRound(TimeSpan.FromSeconds(seconds));

        Assert.Equal(sent, await CountHeartbeatsAsync());
    }

    [Fact]
    public async Task A_closed_connection_does_not_keep_the_others_from_their_heartbeats()
    {
        var closed = new Socket(SocketType.Stream, ProtocolType.Tcp);
        closed.Dispose();
        _spare.OnSent(closed, TimeSpan.Zero);
        _spare.OnSent(_connection, TimeSpan.Zero);

        _spare.RunRound(HeartbeatRules.SpareAfter);

        Assert.Equal(1, await CountHeartbeatsAsync());
    }

    [Fact]
    public async Task A_full_connection_delays_no_other_and_the_send_of_the_pool_on_it_still_ends()
    {
        using var end = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Server.ReceiveBufferSize = 4096;
        listener.Start();
        using var full = new Socket(_connection.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        full.SendBufferSize = 4096;
        await full.ConnectAsync(listener.LocalEndpoint, end.Token);
        await using var receiver = new NetworkStream(await listener.AcceptSocketAsync(end.Token), ownsSocket: true);
        var bytes = new byte[256 * 1024];
        var sending = full.SendAsync(bytes, end.Token).AsTask();
        _spare.OnSent(full, TimeSpan.Zero);
        _spare.OnSent(_connection, TimeSpan.Zero);

        await Task.Run(() => _spare.RunRound(HeartbeatRules.SpareAfter)).WaitAsync(end.Token);

        Assert.Equal(1, await CountHeartbeatsAsync());
        Assert.False(sending.IsCompleted);

        // A later send of the pool must wait for room too, and not fail.
        var next = full.SendAsync(new byte[1], end.Token).AsTask();
        await receiver.ReadExactlyAsync(new byte[bytes.Length + 1], end.Token);
        Assert.Equal((bytes.Length, 1), (await sending, await next));
    }

    [Fact]
    public async Task The_thread_sends_a_heartbeat_by_itself()
    {
        using var end = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        _spare.OnSent(_connection, Prober.Now - HeartbeatRules.SpareAfter);

        _spare.Start(end.Token);

        Assert.Equal(1, await _receiver.ReceiveAsync(new byte[1], end.Token));
        await end.CancelAsync();
    }

    private async Task<int> CountHeartbeatsAsync()
    {
        _connection.Shutdown(SocketShutdown.Send);
        await using var stream = new NetworkStream(_receiver);
        return await stream.ReadAtLeastAsync(new byte[10], 10, throwOnEndOfStream: false);
    }
}
