using CasPaxos.Testing;

namespace CasPaxos.Packages.Tests;

/// <summary>Runs the scripts of tests.</summary>
internal static class Shell
{
    /// <summary>Runs a script in a folder, requires that it succeeds, and returns the lines that it printed.</summary>
    public static async Task<string[]> RunAsync(TemporaryFolder folder, string script)
    {
        await using var shell = new LoggedProcess(
            folder.PathOf("shell.log"),
            ["env", "-u", "CasPaxosBuildNumber", "-C", folder.PathOf(), "bash", "-euc", script]);
        shell.Start();
        Assert.True(await shell.WaitForExitAsync(TimeSpan.FromMinutes(10)) == 0, shell.ReadLog());
        return shell.ReadLog().Trim().Split('\n');
    }
}
