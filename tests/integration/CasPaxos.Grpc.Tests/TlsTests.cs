namespace CasPaxos.Grpc.Tests;

/// <summary>Nodes and clients identify each other by certificates.</summary>
public sealed class TlsTests : IDisposable
{
    private readonly TestTls _tls = new();

    public void Dispose() => _tls.Dispose();

    [Fact]
    public async Task Nodes_know_each_other_by_the_name_in_their_certificates_and_refuse_all_others()
    {
        using var strangers = new TestTls();
        using var node = _tls.Issue();
        using var other = _tls.Issue("client.test");
        using var wildcard = _tls.Issue("*.test");
        using var foreign = strangers.Issue();
        await using var nodes = await TestCluster.StartAsync(
            1, options => options with { Security = _tls.With(() => node) });
        Uri[] address = [TestCluster.AddressOf(nodes.Servers[0].Port, "https")];
        Task InitializeAsync(NodeSecurity security) =>
            GrpcCluster.InitializeAsync(address, TestCluster.Patient with { Security = security });

        NodeSecurity[] refused =
        [
            _tls.With(() => other), _tls.With(() => wildcard), _tls.With(() => foreign), _tls.With(null),
            strangers.With(() => node), // This side does not trust the node.
            _tls.With(() => node) with { Tls = _tls.With(() => node).Tls! with { NodeName = "other.test" } },
        ];
        foreach (var security in refused)
        {
            await Assert.ThrowsAsync<GrpcClusterException>(() => InitializeAsync(security));
        }

        await InitializeAsync(_tls.With(() => node));
    }

    [Fact]
    public async Task With_a_secret_TLS_hides_what_is_said_and_clients_need_no_certificate()
    {
        using var node = _tls.Issue();
        var security = _tls.With(() => node) with { Secrets = () => [TestCluster.Secret] };
        await using var nodes = await TestCluster.StartAsync(1, options => options with { Security = security });
        Uri[] address = [TestCluster.AddressOf(nodes.Servers[0].Port, "https")];
        var client = TestCluster.Patient with
        {
            Security = security with { Tls = security.Tls! with { Certificate = null } },
        };

        await GrpcCluster.InitializeAsync(address, client);

        await Assert.ThrowsAsync<GrpcClusterException>(() => GrpcCluster.OpenAsync(
            address, client with { Security = client.Security with { Secrets = () => [TestCluster.OtherSecret] } }));
        await Assert.ThrowsAsync<GrpcClusterException>(() => GrpcCluster.OpenAsync(
            address, client with { Security = client.Security with { Secrets = null } }));
    }

    [Fact]
    public async Task Nobody_can_forget_to_say_how_the_other_side_is_known()
    {
        var nothing = new NodeSecurity();

        await Assert.ThrowsAsync<ArgumentException>(
            () => TestCluster.StartAsync(1, options => options with { Security = nothing }));
        await Assert.ThrowsAsync<ArgumentException>(() => GrpcCluster.OpenAsync(
            [TestCluster.AddressOf(1)], TestCluster.Patient with { Security = nothing }));
        await Assert.ThrowsAsync<ArgumentException>(() => GrpcCluster.OpenAsync(
            [TestCluster.AddressOf(1, "https")], TestCluster.Patient));
        await Assert.ThrowsAsync<ArgumentException>(() => TestCluster.StartAsync(
            1, options => options with { Gateways = (_, _) => Task.FromResult(new FoundGateways([], "")) }));
    }
}
