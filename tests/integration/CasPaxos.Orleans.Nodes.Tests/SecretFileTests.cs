using CasPaxos.Testing;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Settings that name the file of a secret.</summary>
public sealed class SecretFileTests : IDisposable
{
    private const string Secret = "0123456789abcdef0123456789abcdef";
    private const string Node = "CasPaxos:Cluster:Nodes:0= http://127.0.0.1:7070\n";

    private readonly TemporaryFolder _folder = new("caspaxos-secret-files-");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_silo_reads_secrets_and_tokens_from_files(bool inCode)
    {
        using var silo = SettingsHost.Silo(
            [
                Node,
                $"CasPaxos:Cluster:ClusterSecrets:0=old{Secret}",
                $"CasPaxos:Cluster:ClusterSecretsFile={Save($"new{Secret}\n")}",
                $"CasPaxos:Cluster:ClientSecretsFile:0={Save($"a{Secret}")}",
                $"CasPaxos:Cluster:ClientSecretsFile:1={Save($"b{Secret}")}\n",
                "CasPaxos:Access:0:Name=admin",
                "CasPaxos:Access:0:Rights=Admin",
                $"CasPaxos:Access:0:TokenFile={Save($"\uFEFFt{Secret}\r\n")}",
            ],
            inCode ? builder => builder.UseCasPaxosCluster(options => options.AllowSharedServer = true) : null);

        var cluster = silo.Get<CasPaxosClusterOptions>();

        Assert.Equal([], silo.Validate());
        Assert.Equal(["http://127.0.0.1:7070"], cluster.Nodes);
        Assert.Equal([$"old{Secret}", $"new{Secret}\n"], cluster.ClusterSecrets);
        Assert.Equal([$"a{Secret}", $"b{Secret}"], cluster.ClientSecrets);
        Assert.Equal($"t{Secret}", Assert.Single(silo.Get<CasPaxosOptions>().Access).Token);
    }

    [Fact]
    public void A_client_shares_the_settings_of_the_silos_without_having_their_files()
    {
        using var client = SettingsHost.Client(
        [
            Node,
            $"CasPaxos:Cluster:ClusterSecretsFile={_folder.PathOf("only on silos")}",
            $"CasPaxos:Cluster:ClientSecretsFile={Save(Secret)}",
            $"CasPaxos:Client:TokenFile={Save($"t{Secret}\n")}",
        ]);

        Assert.Equal([], client.Validate());
        Assert.Equal([Secret], client.Get<CasPaxosClientClusterOptions>().ClientSecrets);
        Assert.Equal($"t{Secret}", client.Get<GrainRegisterClientOptions>().Token);
    }

    [Fact]
    public void A_rule_with_a_token_file_applies_beside_a_section_of_another_name()
    {
        using var silo = SettingsHost.Silo(
            [
                Node.Replace("CasPaxos", "Shop"), $"Shop:Cluster:ClusterSecretsFile={Save(Secret)}",
                "Shop:Access:0:Name=admin", "Shop:Access:0:Rights=Admin", $"Shop:Access:0:TokenFile={Save(Secret)}",
            ],
            builder => builder.UseCasPaxosCluster(builder.Configuration.GetSection("Shop:Cluster")));

        Assert.Equal(Secret, Assert.Single(silo.Get<CasPaxosOptions>().Access).Token);
    }

    [Fact]
    public void A_file_that_cannot_be_used_stops_the_start_and_no_message_has_a_secret()
    {
        const string Key = "CasPaxos:Access:0:TokenFile";

        Assert.Contains($"{Key}: the file '{_folder.PathOf("no")}' does not", Refusal($"{Key}={_folder.PathOf("no")}"));
        Assert.Contains("is empty", Refusal($"{Key}={Save("\n")}"));
        Assert.Contains("is a folder", Refusal($"{Key}={_folder.PathOf()}"));
        Assert.Contains("has more than", Refusal($"{Key}={Save(new string('a', 100_000))}"));
        Assert.Contains("both set", Refusal($"{Key}={Save(Secret)}", $"CasPaxos:Access:0:Token={Secret}"));
        Assert.DoesNotContain(Secret, Refusal($"{Key}={Secret}"));
    }

    private static string Refusal(params string[] settings) => Assert.Throws<OrleansConfigurationException>(() =>
    {
        using var silo = SettingsHost.Silo([Node, $"CasPaxos:Cluster:ClusterSecrets:0={Secret}", .. settings]);
        silo.Validate();
    }).Message;

    private string Save(string text)
    {
        var path = _folder.PathOf($"{Guid.NewGuid():n}");
        File.WriteAllText(path, text);
        return path;
    }
}
