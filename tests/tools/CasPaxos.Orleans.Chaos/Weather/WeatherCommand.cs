using System.CommandLine;
using System.Diagnostics;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The command line of the campaign <c>weather</c>.</summary>
internal static class WeatherCommand
{
    /// <summary>Set in the copy of this process that has its own network, mounts and processes.</summary>
    private const string Inside = "CASPAXOS_WEATHER_INSIDE";

    private static readonly string[] Programs = ["/usr/sbin/nft", "/usr/bin/vde_switch", "/usr/bin/wirefilter"];

    public static Command Create()
    {
        var command = new CampaignCommand(
            "weather",
            "Runs an application with default settings in three zones, through the faults of an ordinary day in a " +
            "cloud. No silo may be evicted that was away for less than PauseLimit, no dead or useless one may stay, " +
            "and nothing acknowledged may be lost.");
        var events = command.Option<WeatherEvent[]>("--events", "What happens. Default: all, in the seed's order.");
        var rounds = command.Number("--rounds", "How often. A round of all takes about eleven minutes.", 3, 1, 100);
        var limit = command.Number("--pause-limit", "The silos' PauseLimit in seconds; 0 for no setting.", 0, 9, 60);
        var seconds = command.Number("--seconds", "How long a passing fault lasts; 0 for 1 to 30.", 0.0, 1, 120);
        var seed = command.Seed();
        return command.Runs(async () =>
        {
            if (Environment.GetEnvironmentVariable(Inside) is null)
            {
                return await RunIsolatedAsync() == 0;
            }

            await using var sky = await Sky.CreateAsync();
            var silos = new WeatherSilos(sky, limit() > 0 ? limit() : null);
            var run = new WeatherRun(sky, silos, seed(), seconds() > 0 ? seconds() : null);
            return await silos.Cluster.RunAsync(() => run.RunAsync(events(), rounds()));
        });
    }

    /// <summary>No packet can leave the new network, and all that runs in it ends with the copy.</summary>
    private static async Task<int> RunIsolatedAsync()
    {
        var reason = Programs.All(File.Exists)
            ? await SiloNetwork.SkipReasonAsync() ?? await NodeDisk.SkipReasonAsync()
            : "It needs the packages nftables, vde-switch and vde-wirefilter.";
        if (reason is not null)
        {
            Console.WriteLine($"SKIPPED  weather: {reason}");
            return 0;
        }

        var start = new ProcessStartInfo(
            "unshare",
            [
                "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec",
                "ip link set lo up; mount -t tmpfs none /run/netns; \"$@\"; exit", "sh",
                "dotnet", "exec", .. Environment.GetCommandLineArgs(),
            ]);
        start.Environment[Inside] = "true";
        using var copy = Process.Start(start)!;
        await copy.WaitForExitAsync();
        return copy.ExitCode;
    }
}
