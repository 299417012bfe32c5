using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Paths in the settings are expanded, but a store under their very text is still found.</summary>
public sealed class SettingPathsTests
{
    private const string Cluster = "CasPaxos:Cluster";

    private static readonly string Home = Environment.GetFolderPath(
        Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_home_folder_is_expanded_in_the_configuration_and_in_code(bool inCode)
    {
        using var silo = Node("~/none", inCode);

        var (cluster, service) = (silo.Get<CasPaxosClusterOptions>(), silo.Get<CasPaxosOptions>());
        Assert.All(
            [cluster.DataDirectory, service.BackupDirectory, service.ContinuousBackup, service.ContinuousBackupKeyFile],
            static path => Assert.Equal(Path.Combine(Home, "none"), path));
        Assert.Empty(silo.Validate());
    }

    [Fact]
    public void The_folder_of_a_development_cluster_is_expanded()
    {
        using var silo = SettingsHost.Silo([], static silo => silo.UseCasPaxosLocalhostCluster("~/none"));

        Assert.Equal(Path.Combine(Home, "none"), silo.Get<CasPaxosClusterOptions>().DataDirectory);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_folder_below_one_named_tilde_is_kept_with_one_warning_for_each_setting(bool inCode)
    {
        var text = $"~/{Guid.NewGuid():n}";
        var folder = Directory.CreateDirectory(text);
        try
        {
            using var silo = Node(text, inCode);

            var warnings = silo.Validate();

            Assert.Equal(Path.Combine(folder.FullName, "registers.db"), silo.Get<CasPaxosClusterOptions>().Store.Path);
            Assert.Equal(text, silo.Get<CasPaxosOptions>().BackupDirectory);
            Assert.Equal(4, warnings.Length);
            Assert.Single(warnings, one => one.StartsWith($"DataDirectory is taken exactly as it is written, '{text}"));
        }
        finally
        {
            folder.Parent!.Delete(recursive: true);
        }
    }

    private static SettingsHost Node(string path, bool inCode)
    {
        string[] names = ["Cluster:DataDirectory", "BackupDirectory", "ContinuousBackup", "ContinuousBackupKeyFile"];
        string[] settings =
        [
            $"{Cluster}:Nodes:0=http://127.0.0.1:7070", $"{Cluster}:Node=http://127.0.0.1:7070",
            $"{Cluster}:ClusterSecrets:0={TestNodes.ClusterSecret}",
            .. names.Where(_ => !inCode).Select(name => $"CasPaxos:{name}={path}"),
        ];
        return !inCode ? SettingsHost.Silo(settings) : SettingsHost.Silo(settings, silo => silo
            .UseCasPaxosCluster(options => options.DataDirectory = path)
            .AddCasPaxos(options =>
                options.BackupDirectory = options.ContinuousBackup = options.ContinuousBackupKeyFile = path));
    }
}
