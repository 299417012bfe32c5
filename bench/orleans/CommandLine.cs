using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>Runs the command <c>caspaxos</c> with direct access to some slots.</summary>
internal static class CommandLine
{
    public static async Task RunAsync(IEnumerable<string> slots, params string[] words)
    {
        using var folder = new TemporaryFolder("caspaxos-command-");
        await using var command = new LoggedProcess(
            folder.PathOf("log"),
            [
                "dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"), .. words,
                "--allow-shared-server", .. slots.SelectMany(static slot => (string[])["--direct", slot]),
            ],
            new Dictionary<string, string>
            {
                ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret,
                ["DOTNET_TieredCompilation"] = "1", // As users run it, also from a benchmark with full compilation.
                ["DOTNET_ReadyToRun"] = "1",
            });
        command.Start();
        if (await command.WaitForExitAsync(TimeSpan.FromHours(1)) != 0)
        {
            throw new InvalidOperationException($"The command {words[0]} has failed: {command.ReadLog()}");
        }
    }
}
