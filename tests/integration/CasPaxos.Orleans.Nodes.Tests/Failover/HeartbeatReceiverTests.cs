using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using CasPaxos.Orleans.Failover;
using CasPaxos.Testing;
using Microsoft.AspNetCore.Connections;

namespace CasPaxos.Orleans.Nodes.Tests.Failover;

/// <summary>What a silo makes of the connections to its port (rule F2).</summary>
public sealed class HeartbeatReceiverTests : IDisposable
{
    private static readonly SiloAddress Self = SiloAddress.New(IPAddress.Loopback, 1, 7);
    private static readonly SiloAddress Sender = SiloAddress.New(IPAddress.Loopback, 2, 7);

    private readonly HeartbeatReceiver _receiver = new(new Details());

    public void Dispose() => _receiver.Dispose();

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(false, true, false)]
    [InlineData(true, true, true)]
    public async Task A_reset_counts_as_a_crash_only_on_Windows(bool isWindows, bool isReset, bool isCrash)
    {
        var kind = isWindows ? GreetingKind.AbruptHeartbeats : GreetingKind.Heartbeats;
        var (sender, _, served) = await ConnectAsync(new Greeting(kind, _receiver.Expect(Sender)).Encode());
        await Eventually.HoldsAsync(() => Task.FromResult(_receiver.DeniesCrash(Sender)));

        await sender.CompleteAsync(isReset ? new ConnectionResetException("A firewall, or Windows.") : null);
        await served;

        Assert.Equal(isCrash, _receiver.HasClosed(Sender));
        Assert.False(_receiver.Hears(Sender));
    }

    [Fact]
    public async Task A_new_heartbeat_connection_withdraws_the_close_of_the_old_one()
    {
        var greeting = new Greeting(GreetingKind.Heartbeats, _receiver.Expect(Sender)).Encode();
        var (sender, _, served) = await ConnectAsync(greeting);
        await sender.CompleteAsync();
        await served;
        Assert.True(_receiver.HasClosed(Sender));

        await ConnectAsync(greeting);

        await Eventually.HoldsAsync(() => Task.FromResult(_receiver.DeniesCrash(Sender)));
    }

    [Fact]
    public async Task A_heartbeat_connection_without_the_token_is_closed_and_proves_nothing()
    {
        _receiver.Expect(Sender);

        var (_, _, served) = await ConnectAsync(new Greeting(GreetingKind.Heartbeats, Guid.NewGuid()).Encode());
        await served;

        Assert.False(_receiver.DeniesCrash(Sender) || _receiver.HasClosed(Sender));
    }

    [Theory]
    [InlineData(7, "CPL1here")]
    [InlineData(6, "")]
    public async Task A_silo_answers_no_probe_for_an_earlier_one_at_its_address(int generation, string answer)
    {
        var (sender, answers, served) =
            await ConnectAsync(Greeting.ProbeFor(SiloAddress.New(Self.Endpoint, generation)).Encode());
        await sender.CompleteAsync();
        await served;

        answers.TryRead(out var read);
        Assert.Equal(answer, System.Text.Encoding.ASCII.GetString(read.Buffer.ToArray()));
    }

    [Fact]
    public async Task Any_other_connection_is_passed_on_whole()
    {
        byte[] sent = [.. "CPX1 and a nonce"u8];
        byte[]? passed = null;

        var (_, _, served) = await ConnectAsync(
            sent, async connection => passed = (await connection.Transport.Input.ReadAsync()).Buffer.ToArray());
        await served;

        Assert.Equal(sent, passed);
    }

    [Fact]
    public void Only_a_whole_greeting_of_a_known_kind_is_read()
    {
        var random = new Random(1);
        for (var round = 0; round < 2000; round++)
        {
            var bytes = new byte[random.Next(2 * Greeting.Bytes)];
            random.NextBytes(bytes);
            byte[] start = [.. Greeting.Mark, (byte)random.Next(5)];
            var marked = Math.Min(bytes.Length, random.Next(2) == 0 ? start.Length : random.Next(4));
            Array.Copy(start, bytes, marked);

            var isWhole = bytes.Length >= Greeting.Bytes && marked == start.Length && start[^1] is >= 1 and <= 3;
            Assert.Equal(isWhole ? bytes[..Greeting.Bytes] : null, Greeting.Read(new(bytes))?.Encode());
        }
    }

    private async Task<(PipeWriter Sender, PipeReader Answers, Task Served)> ConnectAsync(
        byte[] first, ConnectionDelegate? next = null)
    {
        var (inward, outward) = (new Pipe(), new Pipe());
        await inward.Writer.WriteAsync(first);
        var connection = new DefaultConnectionContext { Transport = new Duplex(inward.Reader, outward.Writer) };
        next ??= static _ => throw new InvalidOperationException("The connection was passed on to Orleans.");
        return (inward.Writer, outward.Reader, _receiver.AcceptAsync(connection, next));
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class Details : ILocalSiloDetails
    {
        public string Name => "silo";

        public string ClusterId => "cluster";

        public string DnsHostName => "localhost";

        public SiloAddress SiloAddress => Self;

        public SiloAddress GatewayAddress => Self;
    }
}
