using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests;

/// <summary>Files that change while a node runs.</summary>
public sealed class RenewalTests
{
    private static readonly TestCertificate Root = TestCertificate.Root();
    private static readonly TestCertificate Middle = Root.Intermediate();

    [Fact]
    public async Task A_node_serves_a_new_certificate_of_a_new_authority_after_Kubernetes_swaps_its_link()
    {
        var newRoot = TestCertificate.Root("new");
        using var before = new TlsFolder(Middle.Issue(), Root);
        using var after = new TlsFolder(newRoot.Intermediate().Issue(), newRoot);
        using var mount = new TlsFolder(Middle.Issue(), Root);
        foreach (var path in Directory.GetFiles(mount.PathOf("")))
        {
            File.Delete(path);
            File.CreateSymbolicLink(path, Path.Combine("..data", Path.GetFileName(path)));
        }

        Directory.CreateSymbolicLink(mount.PathOf("..data"), before.PathOf(""));
        await using var node = await mount.StartAsync(mount.Load());
        Assert.Null(await TlsFolder.TryAsync(node, before.Load()));
        Assert.NotNull(await TlsFolder.TryAsync(node, after.Load()));

        Directory.Delete(mount.PathOf("..data"));
        Directory.CreateSymbolicLink(mount.PathOf("..data"), after.PathOf(""));

        await Eventually.HoldsAsync(
            () => Task.FromResult(mount.Log.Any(line => line.StartsWith("2160", StringComparison.Ordinal))));
        Assert.Null(await TlsFolder.TryAsync(node, after.Load()));
        Assert.NotNull(await TlsFolder.TryAsync(node, before.Load()));
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("tls.key tls.crt ca.crt")]
    [InlineData("tls.crt tls.key ca.crt")]
    [InlineData("ca.crt tls.key tls.crt")]
    [InlineData("tls.crt ca.crt tls.key")]
    public void Files_that_are_written_one_after_the_other_are_used_when_they_fit_together(string order)
    {
        var newRoot = TestCertificate.Root("new");
        var (old, renewed) = (Middle.Issue(), newRoot.Issue(rsa: true));
        using var folder = new TlsFolder(old, Root);
        using var source = new TlsFolder(renewed, newRoot);
        var files = folder.Load().Tls!.Files!;

        foreach (var name in order.Split(' '))
        {
            Assert.Equal(old.Certificate.Thumbprint, files.Certificate!.Thumbprint);
            Assert.Null(files.Current.FindOwnProblem());
            File.Copy(source.PathOf(name), folder.PathOf(name), overwrite: true);
            files.Reload();
        }

        Assert.Equal(renewed.Certificate.Thumbprint, files.Certificate!.Thumbprint);
        Assert.Null(files.Current.FindOwnProblem());
    }

    [Theory]
    [InlineData("garbage", "is not PEM")]
    [InlineData("deleted", "Could not find file")]
    [InlineData("expired", "expired at")]
    [InlineData("other name", "lacks the name 'silo.test'")]
    [InlineData("only for servers", "not for client authentication")]
    [InlineData("other authority", "the issuer 'CN=other' of")]
    [InlineData("no intermediate", "the issuer 'CN=middle' of")]
    public void A_bad_certificate_keeps_the_old_one_is_logged_once_and_blocks_no_authority(string fault, string reason)
    {
        var old = Middle.Issue();
        using var folder = new TlsFolder(old, Root);
        var files = folder.Load().Tls!.Files!;
        var bad = fault switch
        {
            "expired" => Middle.Issue(days: -1),
            "other name" => Middle.Issue("other.test"),
            "only for servers" => Middle.Issue(forClients: false),
            "other authority" => TestCertificate.Root("other").Issue(),
            _ => Middle.Issue(),
        };

        folder.Write("tls.key", bad.Key);
        folder.Write("tls.crt", fault == "garbage" ? "<html>" : fault == "no intermediate" ? bad.Pem : bad.FullChain);
        if (fault == "deleted")
        {
            File.Delete(folder.PathOf("tls.crt"));
        }

        folder.Write("ca.crt", Root.Pem + TestCertificate.Root("next").Pem);
        for (var look = 0; look < 4; look++)
        {
            files.Reload();
        }

        Assert.Equal(old.Certificate.Thumbprint, files.Certificate!.Thumbprint);
        Assert.Equal(2, files.Current.Authorities!.Count);
        Assert.Contains(reason, Assert.Single(folder.Log, line => line.StartsWith("2161", StringComparison.Ordinal)));

        var good = Middle.Issue();
        folder.Write("tls.crt", good.FullChain);
        folder.Write("tls.key", good.Key);
        files.Reload();
        Assert.Equal(good.Certificate.Thumbprint, files.Certificate.Thumbprint);
    }

    [Fact]
    public void The_ends_are_those_of_the_own_chain_and_follow_a_renewal_of_a_certificate_that_has_expired()
    {
        var (old, renewed) = (Middle.Issue(days: -1), Middle.Issue());
        using var folder = new TlsFolder(old, Root.Intermediate("unused", days: -2), Root);
        var files = folder.Load().Tls!.Files!;
        (string, DateTimeOffset)[] Ends(TestCertificate own) =>
        [
            ("node", own.Certificate.NotAfter),
            ("node intermediate", Middle.Certificate.NotAfter),
            ("node authority", Root.Certificate.NotAfter),
        ];
        Assert.Equal(Ends(old), files.Current.ListEnds("node"));

        folder.Write("tls.crt", renewed.FullChain);
        folder.Write("tls.key", renewed.Key);
        files.Reload();

        Assert.Equal(Ends(renewed), files.Current.ListEnds("node"));
    }
}
