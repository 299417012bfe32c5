using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Transactions;

/// <summary>Runs <c>caspaxos</c> directly on some slots.</summary>
internal static class Operator
{
    public static async Task<(int ExitCode, string Output)> RunAsync(
        TemporaryFolder folder, string[] arguments, IEnumerable<string> slots)
    {
        await using var command = new LoggedProcess(
            folder.PathOf($"command-{Guid.NewGuid():n}.log"),
            [
                "dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"), .. arguments,
                "--timeout", "60", // The silos and this command compete for the processors.
                "--allow-shared-server", .. slots.SelectMany(static slot => (string[])["--direct", slot]),
            ],
            new Dictionary<string, string> { ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret });
        command.Start();
        return (await command.WaitForExitAsync(), command.ReadLog());
    }
}
