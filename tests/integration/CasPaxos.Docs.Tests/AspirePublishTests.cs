using Aspire.Hosting;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>Aspire's own artifacts give a node no disk that lasts.</summary>
public sealed class AspirePublishTests : IDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-publish-");

    private string Manifest => _folder.PathOf("manifest.json");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Publishing_is_refused_with_the_remedy_and_writes_nothing()
    {
        var refused = await Assert.ThrowsAsync<DistributedApplicationException>(() => PublishAsync(false));

        Assert.Contains("'shop' is not published", refused.Message, StringComparison.Ordinal);
        Assert.Contains("HasPersistentDisks", refused.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(Manifest));
    }

    [Fact]
    public async Task A_deployment_with_disks_of_its_own_is_published()
    {
        await PublishAsync(hasPersistentDisks: true);

        Assert.Contains("{shop-data-directory.value}", await File.ReadAllTextAsync(Manifest), StringComparison.Ordinal);
    }

    private async Task PublishAsync(bool hasPersistentDisks)
    {
        var builder = DistributedApplication.CreateBuilder(
            ["--operation", "publish", "--publisher", "manifest", "--output-path", Manifest]);
        builder.AddCasPaxosCluster(
            "shop",
            Checkout.PathOf("tests/integration/CasPaxos.Docs.Tests/Consumers/Aspire/Shop/Shop.csproj"),
            options => options.HasPersistentDisks = hasPersistentDisks);
        await using var host = builder.Build();
        await host.RunAsync();
    }
}
