using System.Security.Cryptography;
using System.Text;
using CasPaxos.Grpc.Sessions;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Grpc.Tests.Cuts;

public sealed class OlderNodeTests
{
    [Fact]
    public async Task A_node_without_snapshots_gets_no_request_that_would_end_its_session()
    {
        var port = FreePorts.Next();
        await using var node = await StartAsync(port);
        using var peer = Peer.Rent(TestCluster.AddressOf(port), PeerService.Acceptor, TestCluster.Patient);
        var snapshots = new GrpcSnapshots(peer, slot: 2, Guid.NewGuid(), TimeSpan.FromSeconds(30));

        var failure = await Assert.ThrowsAsync<CutException>(() => snapshots.OpenAsync(epoch: 1, default));

        Assert.Equal(CutProblem.OlderProtocol, failure.Problem);
        Assert.Matches("Replica 2.*version 3.*Upgrade", failure.Message);
    }

    [Fact]
    public async Task A_purge_names_an_older_node_and_overwrites_the_files_of_the_others()
    {
        var port = FreePorts.Next();
        await using var node = await StartAsync(port);
        await using var cluster = await CutCluster.StartAsync("nnn");
        await cluster.PutAsync("key", "a secret");
        await cluster.PutAsync("key", "new");
        using var peer = Peer.Rent(TestCluster.AddressOf(port), PeerService.Acceptor, TestCluster.Patient);
        var purge = new ClusterPurge(cluster.Client, new Pace(TimeProvider.System), static _ => { })
        {
            FindStore = (slot, id) => slot == 2 ? new GrpcAcceptor(peer, TestCluster.Patient, 2, id, new(true)) : null,
        };

        var remains = await purge.RunAsync(default);

        Assert.Matches("^Replica 2.* earlier release.* Upgrade it", Assert.Single(remains));
        Assert.Empty(await FileSearch.FindAsync(cluster.FolderOf(0), "a secret"));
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

    /// <summary>Greets with protocol version 3, and ends the session at the first request.</summary>
    internal sealed class OlderNode : Wire.Acceptor.AcceptorBase
    {
        public override async Task Talk(
            IAsyncStreamReader<Frame> requestStream,
            IServerStreamWriter<Frame> responseStream,
            ServerCallContext context)
        {
            await requestStream.MoveNext();
            var welcome = new Welcome { Sealed = true, FrameBytesMax = 65_536, SessionSeconds = 300, ProtocolMax = 3 };
            var keys = HKDF.DeriveKey(
                HashAlgorithmName.SHA256,
                Encoding.UTF8.GetBytes(TestCluster.Secret),
                64,
                salt: [.. requestStream.Current.Body, .. welcome.ToByteArray()],
                info: "caspaxos.v1.Acceptor"u8.ToArray());
            await responseStream.WriteAsync(new Frame { Body = welcome.ToByteString() });
            await requestStream.MoveNext();
            var seal = new byte[16];
            using var sealer = new AesGcm(keys[32..], seal.Length);
            sealer.Encrypt(nonce: new byte[12], plaintext: [], ciphertext: [], seal.AsSpan());
            await responseStream.WriteAsync(new Frame { Seals = { ByteString.CopyFrom(seal) } });
            await requestStream.MoveNext();
        }
    }
}
