using System.Runtime.Versioning;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>A backup of databases through the standard streams.</summary>
[Collection(PostgresFixture.Collection)]
[UnsupportedOSPlatform("windows")]
public sealed class BackupStreamTests(PostgresFixture postgres)
{
    [Fact]
    public async Task Standard_output_gets_only_the_file_which_is_checked_without_a_cluster()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var backup = await postgres.RunAsync("backup", "-", "--json");
        var whole = await CliProcess.RunAsync(["check", "backup", "-"], backup.Output);
        var cut = await CliProcess.RunAsync(["check", "backup", "-"], backup.Output[..^20]);

        Assert.Contains("\"command\":\"backup\"", backup.Errors);
        Assert.Contains("The file shows one moment", whole.Text);
        Assert.Equal(1, cut.ExitCode);
        Assert.Contains("without a trailer", cut.Errors);
    }
}
