using System.Diagnostics;
using System.Globalization;

namespace CasPaxos.Bench;

/// <summary>Measures what the silos and the servers of an application use together. Works only on Linux.</summary>
/// <remarks>
/// It reads the counters of the whole disk, because those of a process include unchanged parts of the page cache. So
/// nothing else may use the disk of the temporary folder, or the loopback interface.
/// </remarks>
internal sealed class QuietMeter(Application application, IUsageGrain[] silos)
{
    public static readonly string[] Columns =
    [
        "% of a core", "wakeups/s", "disk kB/s", "flushes/s", "network kB/s", "packets/s", "allocated kB/s",
        "exceptions/s", "memory MB", "heap MB",
    ];

    /// <summary>The fields of a block device's <c>stat</c>.</summary>
    private const int SectorsWritten = 6, Flushes = 15;

    /// <summary>Returns the <see cref="Columns"/> for the time of a load, and prints its exceptions.</summary>
    public async Task<double[]> MeasureAsync(Func<Task> loadAsync)
    {
        var (before, _) = await CountAsync();
        var clock = Stopwatch.StartNew();
        await loadAsync();
        var (after, exceptions) = await CountAsync();
        var seconds = clock.Elapsed.TotalSeconds;
        foreach (var kind in exceptions.GroupBy(static one => one.Key))
        {
            Console.Error.WriteLine($"{application.Name}: {kind.Sum(static one => one.Value)} of {kind.Key}");
        }

        // The processes of a server share most of their pages, so each counts with its part.
        var kibibytes = application.Processes["silos"].Sum(static id => Field($"{id}/status", "VmRSS"))
            + FindServers().Sum(static id => Field($"{id}/smaps_rollup", "Pss"));
        return
        [
            .. after.Zip(before, (late, early) => (late - early) / seconds),
            exceptions.Sum(static one => one.Value) / seconds,
            kibibytes * 1024 / 1e6,
            (await Task.WhenAll(silos.Select(static silo => silo.MeasureHeapAsync()))).Sum() / 1e6,
        ];
    }

    private async Task<(double[] Counters, List<KeyValuePair<string, long>> Exceptions)> CountAsync()
    {
        await RunAsync("sync", "--file-system", Path.GetTempPath());
        var device = await RunAsync("stat", "-c", "%Hd:%Ld", Path.GetTempPath());
        var disk = Numbers(await File.ReadAllTextAsync($"/sys/dev/block/{device.Trim()}/stat"));
        var loopback = Numbers(File.ReadLines("/proc/net/dev").Select(static line => line.Split(':'))
            .First(static line => line[0].Trim() == "lo")[1]);
        var usages = await Task.WhenAll(silos.Select(static silo => silo.ReadAsync()));
        var microseconds = CpuTimes.Read(application.Processes);
        double[] counters =
        [
            (microseconds["silos"] + microseconds["server"]) / 1e4,
            usages.Sum(static one => one.Wakeups)
                + FindServers().Sum(static id => Field($"{id}/status", "voluntary_ctxt_switches")),
            disk[SectorsWritten] * 512 / 1e3,
            disk[Flushes],
            loopback[0] / 1e3,
            loopback[1],
            usages.Sum(static one => one.AllocatedBytes) / 1e3,
        ];
        return (counters, [.. usages.SelectMany(static one => one.Exceptions)]);
    }

    private IEnumerable<string> FindServers() => CpuTimes.Find(application.Processes["server"]);

    private static async Task<string> RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        return await process.StandardOutput.ReadToEndAsync();
    }

    /// <summary>Reads a number of a file in <c>/proc</c>; 0 if its process has ended.</summary>
    private static double Field(string file, string name)
    {
        try
        {
            return File.ReadLines($"/proc/{file}").Select(static line => line.Split(':'))
                .Where(line => line[0] == name).Sum(static line => Numbers(line[1].TrimEnd('k', 'B'))[0]);
        }
        catch (IOException)
        {
            return 0;
        }
    }

    private static double[] Numbers(string line) => Array.ConvertAll(
        line.Split([' ', '\t', '\n'], StringSplitOptions.RemoveEmptyEntries),
        static word => double.Parse(word, CultureInfo.InvariantCulture));
}
