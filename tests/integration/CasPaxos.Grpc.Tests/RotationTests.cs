using System.Security.Cryptography.X509Certificates;
using CasPaxos.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Grpc.Tests;

/// <summary>Secrets and certificates are replaced while the cluster is in use, and no operation fails.</summary>
[Trait("Category", "Slow")]
public sealed class RotationTests
{
    // The default is ten minutes, which is too long for a test.
    private static readonly TimeSpan SessionMax = TimeSpan.FromSeconds(8);

    [Fact]
    public async Task Secrets_are_replaced_under_load_without_a_failed_operation()
    {
        // Of the nodes, and of the clients.
        IReadOnlyList<string>[] secrets = [[TestCluster.Secret], [TestCluster.Secret]];
        await using var nodes = await StartAsync(new NodeSecurity { Secrets = () => secrets[0] });
        var options = TestCluster.Patient with { Security = new NodeSecurity { Secrets = () => secrets[1] } };
        using var cluster = await nodes.OpenAsync(options);

        await using (var load = new Load(cluster))
        {
            secrets[0] = [TestCluster.OtherSecret, TestCluster.Secret];
            await load.GoOnAsync();
            secrets[1] = [TestCluster.Secret, TestCluster.OtherSecret];
            await load.GoOnAsync();
            secrets[0] = [TestCluster.OtherSecret];
            await load.GoOnAsync();
            secrets[1] = [TestCluster.OtherSecret];
            await load.GoOnAsync();
        }

        await Assert.ThrowsAsync<GrpcClusterException>(
            () => GrpcCluster.OpenAsync(nodes.Addresses, TestCluster.Patient));
    }

    [Fact]
    public async Task Certificates_are_replaced_under_load_without_a_failed_operation()
    {
        using var tls = new TestTls();
        using var old = tls.Issue();
        using var fresh = tls.Issue();
        X509Certificate2[] certificates = [old, old]; // Of the nodes, and of the clients.
        var shown = new HashSet<string>();
        var security = tls.With(() => certificates[0]);
        var trusts = security.Tls!.IsTrusted!;
        await using var nodes = await StartAsync(security with
        {
            Tls = security.Tls with
            {
                IsTrusted = (certificate, chain, errors) =>
                {
                    lock (shown)
                    {
                        shown.Add(certificate.Thumbprint);
                    }

                    return trusts(certificate, chain, errors);
                },
            },
        });
        Uri[] addresses = [.. nodes.Servers.Select(server => TestCluster.AddressOf(server.Port, "https"))];
        var options = TestCluster.Patient with { Security = tls.With(() => certificates[1]) };
        await GrpcCluster.InitializeAsync(addresses, options);
        using var cluster = await GrpcCluster.OpenAsync(addresses, options);

        await using var load = new Load(cluster);
        certificates[0] = fresh;
        await load.GoOnAsync();
        certificates[1] = fresh;
        await load.GoOnAsync();

        await Testing.Eventually.HoldsAsync(() =>
        {
            lock (shown)
            {
                return Task.FromResult(shown.Contains(fresh.Thumbprint));
            }
        });
    }

    private static Task<TestCluster> StartAsync(NodeSecurity security) =>
        TestCluster.StartAsync(3, options => options with { Security = security, SessionMax = SessionMax });

    /// <summary>
    /// Increments registers all the time. It checks every acceptor, because a quorum would hide the failure of one.
    /// </summary>
    private sealed class Load : IAsyncDisposable
    {
        private readonly CancellationTokenSource _end = new();
        private readonly Task[] _workers;
        private int _operations;

        public Load(GrpcCluster cluster) =>
            _workers = [.. cluster.Acceptors.SelectMany(acceptor => Enumerable.Range(0, 4).Select(
                worker => Task.Run(() => AskAsync(acceptor, $"load/{worker}"))))];

        /// <summary>Continues until a new session has replaced every old one.</summary>
        public async Task GoOnAsync()
        {
            var before = Volatile.Read(ref _operations);
            await Task.Delay(SessionMax * 0.4); // The next session opens after a quarter of this time.
            await Testing.Eventually.HoldsAsync(() => Task.FromResult(
                Volatile.Read(ref _operations) > before + 10 || _workers.Any(worker => worker.IsFaulted)));
        }

        public async ValueTask DisposeAsync()
        {
            await _end.CancelAsync();
            await Task.WhenAll(_workers); // Throws the failure of any worker.
            _end.Dispose();
        }

        private async Task AskAsync(GrpcAcceptor acceptor, string key)
        {
            for (var counter = 1; !_end.IsCancellationRequested; counter++)
            {
                Assert.IsType<AcceptorReply.Accepted>(
                    await acceptor.AskAsync(AcceptCall(key, B(counter), $"{counter}")));
                Interlocked.Increment(ref _operations);
            }
        }
    }
}
