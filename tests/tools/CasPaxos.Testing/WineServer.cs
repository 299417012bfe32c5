using System.Collections.Concurrent;
using System.Diagnostics;

namespace CasPaxos.Testing;

/// <summary>
/// Keeps Wine's server running until this process ends. The server ends with its last program, and a program that
/// starts at that moment fails with "wine client error:0: recvmsg: Connection reset by peer".
/// </summary>
internal static class WineServer
{
    private const string Answer = "caspaxos-started";

    private static readonly ConcurrentDictionary<bool, Lazy<Process>> Shells = new();

    /// <summary>Returns when the server runs.</summary>
    /// <exception cref="InvalidOperationException">Wine does not start.</exception>
    public static void Keep(bool isWine10) =>
        _ = Shells.GetOrAdd(isWine10, static isWine10 => new(() => StartShell(isWine10))).Value;

    /// <summary>A <c>cmd</c> waits for input from this process. So it ends with it, even after a kill.</summary>
    private static Process StartShell(bool isWine10)
    {
        var start = Processes.Command(Checkout.PathOf("scripts", "wine.sh"), "cmd");
        (start.RedirectStandardInput, start.WorkingDirectory) = (true, "/");
        start.Environment["CASPAXOS_WINE_10"] = isWine10 ? "1" : "";
        var shell = Process.Start(start)!;
        var errors = new ConcurrentQueue<string?>();
        shell.ErrorDataReceived += (_, line) => errors.Enqueue(line.Data);
        shell.BeginErrorReadLine();
        shell.StandardInput.WriteLine($"echo {Answer}");
        while (shell.StandardOutput.ReadLine() is { } line)
        {
            if (line.Contains(Answer, StringComparison.Ordinal))
            {
                return shell;
            }
        }

        throw new InvalidOperationException($"Wine does not start: {string.Join('\n', errors)}");
    }
}
