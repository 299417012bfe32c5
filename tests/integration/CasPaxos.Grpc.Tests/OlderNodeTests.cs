using CasPaxos.Grpc.Sessions;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Grpc.Tests;

public sealed class OlderNodeTests
{
    [Fact]
    public async Task A_node_of_protocol_5_is_refused_with_the_release_to_upgrade_through()
    {
        var port = FreePorts.Next();
        await using var node = await StartAsync(port);

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => PeerSession.OpenAsync(TestCluster.AddressOf(port), PeerService.Acceptor, TestCluster.Patient));

        Assert.Matches(@"protocol version 5.* release 0\.8 first", failure.Message);
    }

    private static async Task<WebApplication> StartAsync(int port)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(
            kestrel => kestrel.ListenLocalhost(port, static listen => listen.Protocols = HttpProtocols.Http2));
        builder.Services.AddGrpc();
        var node = builder.Build();
        node.MapGrpcService<OlderNode>();
        await node.StartAsync();
        return node;
    }

    /// <summary>Greets with protocol version 5.</summary>
    internal sealed class OlderNode : Wire.Acceptor.AcceptorBase
    {
        public override async Task Talk(
            IAsyncStreamReader<Frame> requestStream,
            IServerStreamWriter<Frame> responseStream,
            ServerCallContext context)
        {
            await requestStream.MoveNext();
            var welcome = new Welcome { Sealed = true, FrameBytesMax = 65_536, SessionSeconds = 300, ProtocolMax = 5 };
            await responseStream.WriteAsync(new Frame { Body = welcome.ToByteString() });
        }
    }
}
