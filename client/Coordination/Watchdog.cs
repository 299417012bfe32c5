using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace CasPaxos.Client;

/// <summary>
/// A second process of this program on Windows and macOS, which lack what a <see cref="Keeper"/> needs. It kills the
/// command of a lock if the holder is killed or paused.
/// </summary>
/// <remarks>
/// The holder writes lines to its input: the id of the command, and then again and again the <see
/// cref="Environment.TickCount64"/> until which the command may run. An empty line says that the command is over.
/// </remarks>
internal sealed class Watchdog : IDisposable
{
    /// <summary>The first argument of the process. The id of the holder and the name of its job follow.</summary>
    public const string Flag = "--watch-command-of-lock";

    private readonly Process _process;

    private Watchdog(Process process) => _process = process;

    public bool HasEnded => _process.HasExited;

    /// <summary>Starts the process, and waits until signals no longer end it.</summary>
    public static async Task<Watchdog> StartAsync()
    {
        var program = ChildProcess.OwnProgram;
        var job = OperatingSystem.IsWindows() ? WindowsJob.Name : "-";
        var process = Process.Start(
            new ProcessStartInfo(program[0], [.. program[1..], Flag, $"{Environment.ProcessId}", job])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                CreateNoWindow = true, // So Ctrl-C does not reach it.
            })!;
        await process.StandardOutput.ReadLineAsync();
        return new Watchdog(process);
    }

    /// <summary>The work of the process.</summary>
    public static int Run(string holder, string job)
    {
        _ = OperatingSystem.IsWindows() ? 0 : Linux.JoinGroup(0, 0); // Signals for the holder's group spare it.
        Console.WriteLine();
        using var orders = new BlockingCollection<string>();
        var reader = new Thread(() => Read(orders)) { IsBackground = true };
        reader.Start();
        if (!orders.TryTake(out var command, Timeout.Infinite) || command is "" || Follow(orders))
        {
            reader.Join();
            return ExitCodes.Applied;
        }

        if (OperatingSystem.IsWindows())
        {
            WindowsJob.EndMembers(job, int.Parse(holder, CultureInfo.InvariantCulture));
        }
        else
        {
            ProcessTree.Kill([int.Parse(command, CultureInfo.InvariantCulture)]);
        }

        reader.Join();
        return ExitCodes.LockLost;
    }

    /// <summary>Sends the id of the command or a deadline. It is lost if the watchdog has died.</summary>
    public void Send(long? number)
    {
        try
        {
            _process.StandardInput.WriteLine(number?.ToString(CultureInfo.InvariantCulture));
        }
        catch (IOException)
        {
            // The holder sees its end.
        }
    }

    /// <summary>Says that the command is over.</summary>
    /// <returns>True if the watchdog has killed it.</returns>
    public async Task<bool> DismissAsync()
    {
        Send(null);
        await _process.WaitForExitAsync();
        return _process.ExitCode == ExitCodes.LockLost;
    }

    /// <summary>A watchdog that was not dismissed kills the command.</summary>
    public void Dispose()
    {
        _process.StandardInput.BaseStream.Dispose();
        _process.Dispose();
    }

    private static void Read(BlockingCollection<string> orders)
    {
        using var input = new StreamReader(Console.OpenStandardInput());
        for (string? line = null; line is not "" && (line = input.ReadLine()) is not null;)
        {
            orders.Add(line);
        }

        orders.CompleteAdding();
    }

    /// <returns>True if the command is over; false if the holder is gone or late.</returns>
    private static bool Follow(BlockingCollection<string> orders)
    {
        for (var wait = Timeout.Infinite; orders.TryTake(out var line, wait);)
        {
            if (line is "")
            {
                return true;
            }

            wait = (int)Math.Max(0, long.Parse(line, CultureInfo.InvariantCulture) - Environment.TickCount64);
        }

        return false;
    }
}
