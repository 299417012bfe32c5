using System.Diagnostics;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>
/// The development cluster of <c>local --store postgres</c>. CasPaxos.Docs.Tests tests the one with embedded stores.
/// </summary>
[Trait("Category", "Slow")]
public sealed partial class LocalPostgresTests
{
    [Fact]
    public async Task A_local_cluster_in_PostgreSQL_serves_and_leaves_nothing_running_and_its_folder_to_its_kind()
    {
        var folder = NewFolder();
        try
        {
            await using var local = Start(folder, "--store postgres");
            await UntilReadyAsync(local);
            using var http = new HttpClient();
            var token = await File.ReadAllTextAsync(Path.Combine(folder.FullName, "token"));
            http.DefaultRequestHeaders.Authorization = new("Bearer", token);
            var register = new Uri(new Uri(HttpUrl().Match(local.ReadLog()).Value), "registers/kept");

            using var put = await http.PutAsync(register, new StringContent("kept"));
            var exitCode = await local.StopAsync();
            await using var other = Start(folder, "--store embedded");
            var refused = await other.WaitForExitAsync();

            Assert.True(put.IsSuccessStatusCode, put.ToString());
            Assert.Equal((0, 1), (exitCode, refused));
            Assert.Contains("--store postgres", other.ReadLog(), StringComparison.Ordinal);
            Assert.Empty(Directory.EnumerateFiles(folder.FullName, "postmaster.pid", SearchOption.AllDirectories));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    [Trait("Category", "Timing")]
    public async Task A_breakpoint_evicts_nobody_and_a_second_crash_needs_no_second_witness()
    {
        var folder = NewFolder();
        try
        {
            await using var local = Start(folder, "--store postgres");
            await UntilReadyAsync(local);
            var silos = ProcessIds().Matches(local.ReadLog()).Select(static found => found.Groups[1].Value).ToList();

            await SignalAsync("-STOP", silos[2]);
            await Task.Delay(TimeSpan.FromSeconds(30));
            await SignalAsync("-CONT", silos[2]);
            Assert.False(IsEvicted(2));

            foreach (var slot in new[] { 2, 1 })
            {
                var clock = Stopwatch.StartNew();
                await SignalAsync("-KILL", silos[slot]);
                await Eventually.HoldsAsync(() => Task.FromResult(IsEvicted(slot)));
                Timing.RequireBelow(clock.Elapsed, TimeSpan.FromSeconds(10), $"The eviction of silo {slot}");
            }

            await local.StopAsync();
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        bool IsEvicted(int slot) => folder.GetFiles("silo-*.log").SelectMany(static log => File.ReadLines(log.FullName))
            .Any(line => line.Contains($"Silo local-{slot} ") && line.Contains(" is evicted."));
    }

    /// <summary>Not a private folder: PostgreSQL refuses to run as root, and needs access as another user.</summary>
    private static DirectoryInfo NewFolder()
    {
        SiloFixture.Need();
        return Directory.CreateDirectory(Path.Combine(Path.GetTempPath(), $"caspaxos-data-{Guid.NewGuid():n}"));
    }

    private static async Task SignalAsync(string signal, string process)
    {
        using var kill = Process.Start("kill", [signal, process]);
        await kill.WaitForExitAsync();
        Assert.Equal(0, kill.ExitCode);
    }

    private static Task UntilReadyAsync(SiloProcess local) => Eventually.HoldsAsync(() => local.Id is null
        ? throw new InvalidOperationException(local.ReadLog())
        : Task.FromResult(local.ReadLog().Contains("Ctrl-C", StringComparison.Ordinal)));

    private static SiloProcess Start(DirectoryInfo folder, string options) => SiloProcess.Start(
        new Dictionary<string, string> { ["CASPAXOS_CONTEXT"] = Path.Combine(folder.FullName, "context.json") },
        Path.Combine(folder.FullName, $"{Guid.NewGuid():n}.out"),
        $"local --data {folder.FullName} {options}");

    [GeneratedRegex("http://127.0.0.1:[0-9]+/")]
    private static partial Regex HttpUrl();

    [GeneratedRegex("^Replica [0-9]:.* ([0-9]+)$", RegexOptions.Multiline)]
    private static partial Regex ProcessIds();
}
