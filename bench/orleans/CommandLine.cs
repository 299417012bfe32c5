using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>Runs the command <c>caspaxos</c> with direct access to some slots.</summary>
internal static class CommandLine
{
    /// <returns>Its greatest working set, in bytes.</returns>
    public static async Task<long> RunAsync(IEnumerable<string> slots, params string[] words)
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
        var (exit, peak) = (command.WaitForExitAsync(TimeSpan.FromHours(1)), 0L);
        while (await Task.WhenAny(exit, Task.Delay(TimeSpan.FromSeconds(1))) != exit && command.Id is { } id)
        {
            peak = Math.Max(peak, PeakOf(id));
        }

        return await exit == 0
            ? peak
            : throw new InvalidOperationException($"The command {words[0]} has failed: {command.ReadLog()}");
    }

    private static long PeakOf(int id)
    {
        try
        {
            using var process = Process.GetProcessById(id);
            return process.PeakWorkingSet64;
        }
        catch (Exception ended) when (ended is ArgumentException or InvalidOperationException)
        {
            return 0;
        }
    }
}
