using System.Diagnostics;
using System.Globalization;

namespace CasPaxos.Bench;

/// <summary>The bytes that all programs have written and sent so far. Works only on Linux.</summary>
/// <param name="Disk">On the device of the temporary folder.</param>
/// <param name="Network">On the loopback interface.</param>
internal readonly record struct Traffic(long Disk, long Network)
{
    private const int SectorBytes = 512;

    public static async Task<Traffic> ReadAsync()
    {
        await RunAsync("sync", "--file-system");
        var device = await RunAsync("stat", "--format=%Hd:%Ld");
        var disk = await File.ReadAllTextAsync($"/sys/dev/block/{device.Trim()}/stat");
        var loopback = File.ReadLines("/proc/net/dev")
            .Single(static line => line.TrimStart().StartsWith("lo:", StringComparison.Ordinal));
        return new(Field(disk, 6) * SectorBytes, Field(loopback.Split(':')[1], 0));
    }

    private static async Task<string> RunAsync(string program, string option)
    {
        using var process = Process.Start(
            new ProcessStartInfo(program, [option, Path.GetTempPath()]) { RedirectStandardOutput = true })!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return process.ExitCode == 0 ? output : throw new InvalidOperationException($"{program} has failed.");
    }

    private static long Field(string line, int place) =>
        long.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[place], CultureInfo.InvariantCulture);
}
