using System.Net;
using System.Net.Sockets;
using CasPaxos.Orleans.Failover;

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>A silo whose thread pool is blocked shows life for a while (rule F7).</summary>
public sealed class SparePulsesTests : IDisposable
{
    private readonly Socket _lifeline = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly SparePulses _pulses = new();
    private readonly Socket _receiver;

    public SparePulsesTests()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        _lifeline.Connect(listener.LocalEndpoint);
        _receiver = listener.AcceptSocket();
    }

    public void Dispose()
    {
        _lifeline.Dispose();
        _receiver.Dispose();
    }

    [Theory]
    [InlineData(3, 0)] // The receiver must first miss the pulses, or it would never call the silo.
    [InlineData(4, 1)]
    [InlineData(30, 1)]
    [InlineData(31, 0)] // A receiver of an earlier release evicts only a silent silo.
    public async Task A_spare_pulse_is_sent_from_4_to_30_seconds_after_the_last_one_of_the_pool(int seconds, int sent)
    {
        _pulses.OnPulse(_lifeline, TimeSpan.Zero);

        _pulses.RunRound(TimeSpan.FromSeconds(seconds));

        Assert.Equal(sent, await CountPulsesAsync());
    }

    [Fact]
    public async Task A_closed_lifeline_does_not_keep_the_others_from_their_pulses()
    {
        var closed = new Socket(SocketType.Stream, ProtocolType.Tcp);
        closed.Dispose();
        _pulses.OnPulse(closed, TimeSpan.Zero);
        _pulses.OnPulse(_lifeline, TimeSpan.Zero);

        _pulses.RunRound(PulseRules.SpareAfter);

        Assert.Equal(1, await CountPulsesAsync());
    }

    [Fact]
    public async Task A_full_lifeline_delays_no_other_and_the_send_of_the_pool_on_it_still_ends()
    {
        using var end = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Server.ReceiveBufferSize = 4096;
        listener.Start();
        using var full = new Socket(_lifeline.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        full.SendBufferSize = 4096;
        await full.ConnectAsync(listener.LocalEndpoint, end.Token);
        await using var receiver = new NetworkStream(await listener.AcceptSocketAsync(end.Token), ownsSocket: true);
        var bytes = new byte[256 * 1024];
        var sending = full.SendAsync(bytes, end.Token).AsTask();
        _pulses.OnPulse(full, TimeSpan.Zero);
        _pulses.OnPulse(_lifeline, TimeSpan.Zero);

        await Task.Run(() => _pulses.RunRound(PulseRules.SpareAfter)).WaitAsync(end.Token);

        Assert.Equal(1, await CountPulsesAsync());
        Assert.False(sending.IsCompleted);

        // A later send of the pool must wait for room too, and not fail.
        var next = full.SendAsync(new byte[1], end.Token).AsTask();
        await receiver.ReadExactlyAsync(new byte[bytes.Length + 1], end.Token);
        Assert.Equal((bytes.Length, 1), (await sending, await next));
    }

    [Fact]
    public async Task The_thread_sends_a_pulse_by_itself()
    {
        using var end = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        _pulses.OnPulse(_lifeline, Witnesses.Now - PulseRules.SpareAfter);

        _pulses.Start(end.Token);

        Assert.Equal(1, await _receiver.ReceiveAsync(new byte[1], end.Token));
        await end.CancelAsync();
    }

    private async Task<int> CountPulsesAsync()
    {
        _lifeline.Shutdown(SocketShutdown.Send);
        await using var stream = new NetworkStream(_receiver);
        return await stream.ReadAtLeastAsync(new byte[10], 10, throwOnEndOfStream: false);
    }
}
