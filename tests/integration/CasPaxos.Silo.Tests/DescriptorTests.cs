using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>A node at its limit on open files. Without a free descriptor, .NET cannot start a thread either.</summary>
public sealed class DescriptorTests : IDisposable
{
    private const int Limit = 700;

    private static readonly byte[] Large = new byte[200_000];

    private readonly TemporaryFolder _folder = new("caspaxos-descriptors-");
    private readonly Uri _node = new($"http://127.0.0.1:{FreePorts.Next()}");
    private readonly HttpClient _http = new(new SocketsHttpHandler { MaxConnectionsPerServer = 1 });

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Idle_connections_to_any_port_leave_descriptors_for_the_work_of_the_node()
    {
        var siloPort = FreePorts.Next();
        await using var silo = await LoneNode.StartAsync(
            _folder, _node, ["prlimit", $"--nofile={Limit}:{Limit}"], ("Silo:SiloPort", $"{siloPort}"));

        foreach (var port in (int[])[silo.HttpUrl!.Port, _node.Port, silo.Gateway.Port, siloPort])
        {
            var idle = new List<Socket>();
            try
            {
                while (!silo.ReadLog().Contains($":{port} is closed, because this", StringComparison.Ordinal))
                {
                    Assert.True(silo.Id is not null && idle.Count < 20 * Limit, silo.ReadLog());
                    for (var i = 0; i < 100; i++)
                    {
                        idle.Add(new Socket(SocketType.Stream, ProtocolType.Tcp));
                        await ConnectAsync(idle[^1], port);
                    }

                    await Task.Delay(100);
                }

                Assert.InRange(Directory.GetFileSystemEntries($"/proc/{silo.Id}/fd").Length, 0, Limit - 2);
            }
            finally
            {
                idle.ForEach(socket => socket.Dispose());
            }

            await silo.WaitUntilReadyAsync();
        }

        await Eventually.HoldsAsync(() => TryWriteAsync(silo, key: 0));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_outlasts_a_time_without_any_descriptor_while_its_log_grows()
    {
        await using var silo = await LoneNode.StartAsync(_folder, _node, ["prlimit", $"--nofile={Limit}:{Limit}"]);
        await Eventually.HoldsAsync(() => TryWriteAsync(silo, key: 0));

        await SetLimitAsync(silo, 3);
        for (var key = 1; key <= 150; key++) // At 16 MiB, the store wants a thread to shorten its log.
        {
            await TryWriteAsync(silo, key);
        }

        Assert.True(silo.Id is not null, silo.ReadLog());
        await SetLimitAsync(silo, Limit);

        await silo.WaitUntilReadyAsync();
        await Eventually.HoldsAsync(() => TryWriteAsync(silo, key: 0));
    }

    private static async Task ConnectAsync(Socket socket, int port)
    {
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, port);
        }
        catch (SocketException)
        {
            // The node has already closed it.
        }
    }

    private static async Task SetLimitAsync(SiloProcess silo, int files)
    {
        using var prlimit = Process.Start("prlimit", [$"--pid={silo.Id}", $"--nofile={files}:{Limit}"]);
        await prlimit.WaitForExitAsync();
        Assert.Equal(0, prlimit.ExitCode);
    }

    private async Task<bool> TryWriteAsync(SiloProcess silo, int key)
    {
        Assert.True(silo.Id is not null, silo.ReadLog());
        try
        {
            using var value = new ByteArrayContent(Large);
            using var answer = await _http.PutAsync(new Uri(silo.HttpUrl!, $"registers/k{key}"), value);
            return answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
