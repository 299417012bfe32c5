using System.Net;
using System.Net.Sockets;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Wire;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>A gateway rejects clients that use the name of a silo (rule 25).</summary>
[Collection(SiloCollection.Name)]
public sealed class GatewayGuardTests(SiloFixture silo)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_client_with_the_name_of_a_silo_s_own_client_is_refused_and_takes_nothing_from_the_silo()
    {
        SiloFixture.Need();
        await using var client = await OrleansClient.ConnectAsync(silo.Silos.Gateways[0]);
        await using var informed = await OrleansClient.ConnectAsync(silo.Silos.Gateways[2], token: SiloFixture.Token);
        var status = await ((GrainRegisterClient)informed.Registers).StatusAsync();
        var parts = status.Silos[0].Address!.TrimStart('S').Split(':'); // Host, port and generation.

        await RefusedAsync($"hosted-{parts[0]}:{parts[1]}@{parts[2]}");

        var written = await client.Registers.PutAsync(new RegisterKey("guarded-gateway"), new byte[] { 1 });
        Assert.IsType<Outcome.Applied>(written);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("hosted-anything")]
    [InlineData("0123456789ABCDEF0123456789abcdef")]
    [InlineData("0123456789abcdef0123456789abcdef+hosted")]
    [InlineData("me")]
    public async Task A_client_with_another_name_than_Orleans_gives_is_refused(string name)
    {
        SiloFixture.Need();
        await RefusedAsync(name);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_connection_that_says_nothing_ends()
    {
        SiloFixture.Need();
        using var socket = new TcpClient();
        await socket.ConnectAsync(silo.Silos.Gateways[0]);

        var read = await socket.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(TimeSpan.FromMinutes(3));

        Assert.Equal(0, read);
    }

    [Fact]
    public async Task A_probe_of_the_port_causes_no_warning_but_a_wrong_greeting_does()
    {
        SiloFixture.Need();
        var before = silo.Silos.Silos[0].ReadLog().Length;
        var probes = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => SendAsync([])));
        var wrong = await SendAsync([4, 0, 0, 0, 1, 2, 3, 4]);

        await Eventually.HoldsAsync(() => Task.FromResult(silo.Silos.Silos[0].ReadLog().Contains(wrong)));

        var log = silo.Silos.Silos[0].ReadLog()[before..];
        Assert.All(probes, probe => Assert.DoesNotContain(probe, log));

        async Task<string> SendAsync(byte[] bytes)
        {
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(silo.Silos.Gateways[0]);
            var warning = $":{((IPEndPoint)socket.LocalEndPoint!).Port} to the gateway is refused";
            if (bytes is [])
            {
                socket.Shutdown(SocketShutdown.Send);
            }
            else
            {
                await socket.SendAsync(bytes); // It stays open, so that its end cannot overtake the guard's read.
            }

            await Record.ExceptionAsync(() => socket.ReceiveAsync(new byte[1])); // Until the silo has closed it.
            return warning;
        }
    }

    [Fact]
    public async Task Connections_above_the_limit_are_closed_and_clients_can_connect_again_once_others_have_left()
    {
        SiloFixture.Need();
        const int Silo = 1;
        var sockets = new List<TcpClient>();
        try
        {
            for (var i = 0; i <= SiloFixture.GatewayConnectionsMax; i++)
            {
                sockets.Add(new TcpClient());
                await sockets[^1].ConnectAsync(silo.Silos.Gateways[Silo]);
            }

            await Eventually.HoldsAsync(() => Task.FromResult(silo.Silos.Silos[Silo].ReadLog().Contains(
                $"{SiloFixture.GatewayConnectionsMax} clients are connected, which is the limit",
                StringComparison.Ordinal)));
        }
        finally
        {
            sockets.ForEach(socket => socket.Dispose());
        }

        await using var client = await OrleansClient.ConnectAsync(silo.Silos.Gateways[Silo]);
        Assert.IsType<Outcome.Applied>(
            await client.Registers.PutAsync(new RegisterKey("after-the-limit"), new byte[] { 1 }));
    }

    [Theory]
    [InlineData(new byte[] { 255, 255, 255, 127, 0 })]
    [InlineData(new byte[] { 255, 255, 255, 255, 0 })]
    [InlineData(new byte[] { 4, 0, 0, 0, 1, 2, 3, 4 })]
    public async Task A_connection_that_is_not_understood_ends(byte[] begin)
    {
        SiloFixture.Need();
        using var socket = new TcpClient();
        await socket.ConnectAsync(silo.Silos.Gateways[0]);
        await socket.GetStream().WriteAsync(begin);

        Exception? end = null;
        var read = 0;
        try
        {
            read = await socket.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(TimeSpan.FromMinutes(3));
        }
        catch (IOException reset)
        {
            end = reset;
        }

        Assert.True(read == 0 || end is not null);
    }

    // Silos trust each other's messages. Such a message can change an acceptor's promise, or stop other silos.
    [Fact]
    public async Task A_client_that_passes_for_a_silo_after_it_has_connected_reaches_no_acceptor()
    {
        SiloFixture.Need();
        const string Key = "promised-to-an-attacker";

        // Other tests raise the epoch, and the fixture keeps the first one.
        await using var cluster = await PostgresCluster.OpenAsync(
            silo.Postgres.ConnectionStrings, PatientOptions.Acceptors);
        await using var client = await OrleansClient.ConnectAsync(silo.Silos.Gateways[0]);
        var acceptor = client.Grains.GetGrain<IAcceptorGrain>("0/0");
        client.PassFor("hosted-anything");

        acceptor.AskAsync(Guid.NewGuid(), new AcceptorBatch
        {
            Incarnation = cluster.Configuration.Incarnations[0],
            Epoch = cluster.Configuration.Epoch,
            Calls =
            [
                new AcceptorCallMessage(
                    RequestKind.Prepare, Key, new BallotMessage(1, Guid.NewGuid()), null, default, Version: 0),
            ],
        }).Ignore();

        await Eventually.HoldsAsync(async () =>
            IsInLog("it names another sender, 'sys.client/hosted-anything'") || await IsPromisedAsync());
        Assert.False(await IsPromisedAsync());

        async Task<bool> IsPromisedAsync()
        {
            var page = await cluster.Acceptors[0].ScanAsync(
                new ScanRequest(cluster.Configuration.Epoch, Key, null, 1), CancellationToken.None);
            return page.Rows.Count > 0;
        }
    }

    // If a message is for a service of a silo, Orleans forwards it to any address that the message names.
    [Fact]
    public async Task A_client_cannot_make_a_silo_connect_to_it_or_call_what_is_for_silos()
    {
        SiloFixture.Need();
        using var listener = new TcpListener(IPAddress.Parse("127.0.0.9"), 0);
        listener.Start();
        await using var client = await OrleansClient.ConnectAsync(silo.Silos.Gateways[0]);

        Call("sys.svc.manifest", $"{listener.LocalEndpoint}@1");
        Call("sys.svc.clustering", $"{silo.Silos.Gateways[0]}@1");

        await Eventually.HoldsAsync(() =>
            Task.FromResult(IsInLog("its target silo 127.0.0.9") || listener.Pending()));
        Assert.False(listener.Pending());
        var written = await client.Registers.PutAsync(new RegisterKey("after-attacks"), new byte[] { 1 });
        Assert.IsType<Outcome.Applied>(written);

        void Call(string type, string key) => client.Grains.GetGrain<IManagementGrain>(GrainId.Create(type, key))
            .GetHosts().Ignore();
    }

    private bool IsInLog(string text) => silo.Silos.Silos[0].ReadLog().Contains(text, StringComparison.Ordinal);

    private async Task RefusedAsync(string name)
    {
        var refused = await Record.ExceptionAsync(async () =>
        {
            await using var client = await OrleansClient.ConnectAsync(
                silo.Silos.Gateways[0], patience: TimeSpan.FromSeconds(10), name: name);
        });

        Assert.NotNull(refused);
        var log = silo.Silos.Silos[0].ReadLog();
        Assert.Contains($"its id 'sys.client/{name}' is not the id of a client", log, StringComparison.Ordinal);
    }
}
