using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace CasPaxos.AdoNet.Tests;

/// <summary>
/// Npgsql takes the length of a MySQL greeting for the type of a message, so each server version fails differently.
/// </summary>
public sealed class GreetingTests
{
    [Fact]
    public async Task A_greeting_of_any_length_shows_that_the_invariant_is_missing()
    {
        List<string> missed = [];

        // From that of "8.0.1" to a version with the name of a distribution.
        for (byte length = 73; length < 128; length++)
        {
            using var server = new TcpListener(IPAddress.Loopback, 0);
            using var stop = new CancellationTokenSource();
            server.Start();
            var greeting = AnswerAsync(server, Greeting(length), stop.Token);
            var forgetful = $"Server=127.0.0.1;Port={((IPEndPoint)server.LocalEndpoint).Port};Database=shop;User ID=a";

            var facts = await Replicas.StoresOf(forgetful)[0].ProbeAsync(default);

            await stop.CancelAsync();
            await Record.ExceptionAsync(() => greeting);
            if (!facts.IsRefusing || !facts.Problem!.Contains("'Invariant=MySql") || facts.Problem.Contains("bug"))
            {
                missed.Add($"{length}: {facts.Problem}");
            }
        }

        Assert.True(missed.Count == 0, string.Join('\n', missed));
    }

    [Theory]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n", true)]
    [InlineData("N", false)] // PostgreSQL without TLS, which then closes the connection.
    [InlineData("", false)]
    public async Task Only_an_answer_that_PostgreSQL_never_gives_shows_another_product(string answer, bool isOther)
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        using var stop = new CancellationTokenSource();
        server.Start();
        var answering = AnswerAsync(server, System.Text.Encoding.ASCII.GetBytes(answer), stop.Token);
        var port = ((IPEndPoint)server.LocalEndpoint).Port;

        var facts = await Replicas.StoresOf($"Host=127.0.0.1;Port={port};Username=a")[0].ProbeAsync(default);

        await stop.CancelAsync();
        await Record.ExceptionAsync(() => answering);
        Assert.Equal((isOther, isOther), (facts.IsRefusing, facts.Problem!.Contains("not a PostgreSQL server")));
    }

    [Fact]
    public async Task A_port_that_refuses_the_connection_is_not_asked_for_a_greeting()
    {
        using var closed = new Socket(SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var (port, connections) = (((IPEndPoint)closed.LocalEndPoint!).Port, 0);
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "Experimental.System.Net.Sockets",
            Sample = static (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = connect =>
                Interlocked.Add(ref connections, port.Equals(connect.GetTagItem("network.peer.port")) ? 1 : 0),
        };
        ActivitySource.AddActivityListener(listener);

        var facts = await Replicas.StoresOf($"Host=127.0.0.1;Port={port};Username=a;SSL Mode=Disable")[0]
            .ProbeAsync(default);

        Assert.Contains("no connection", facts.Problem);
        Assert.Equal(1, connections);
    }

    private static byte[] Greeting(byte length)
    {
        const byte ProtocolVersion = 10;
        var greeting = new byte[4 + length];
        (greeting[0], greeting[4]) = (length, ProtocolVersion);
        "5.5.5-10.11.14-MariaDB"u8.CopyTo(greeting.AsSpan(5));
        return greeting;
    }

    private static async Task AnswerAsync(TcpListener server, byte[] answer, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            using var client = await server.AcceptTcpClientAsync(stop);
            await client.GetStream().WriteAsync(answer, stop);
            var stream = client.GetStream();
            client.Client.Shutdown(SocketShutdown.Send); // The server understands no answer of Npgsql.
            await Record.ExceptionAsync(() => stream.CopyToAsync(Stream.Null, stop));
        }
    }
}
