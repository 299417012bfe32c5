using System.Diagnostics;
using System.Net;
using System.Net.NetworkInformation;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// Machines in three zones, with a delay between the zones, a firewall on each, and names that each resolves by itself.
/// It changes <c>/etc/hosts</c> and leaves programs running, so its process needs its own mounts and process ids.
/// </summary>
internal sealed class Sky(SiloNetwork network) : IAsyncDisposable
{
    public const int Zones = 3;

    /// <summary>In each zone, one for a node, one for a plain silo, and a free one.</summary>
    public const int Places = 3 * Zones;

    public DirectoryInfo Folder { get; } = Directory.CreateTempSubdirectory("caspaxos-weather-");

    public static async Task<Sky> CreateAsync()
    {
        var sky = new Sky(await SiloNetwork.CreateAsync(Places));
        await sky.PublishAsync([.. Enumerable.Range(0, Zones)], Enumerable.Range(0, Places));
        await RunAsync([$"mount --bind {sky.HostsOf(0)} /etc/hosts", .. Enumerable.Range(0, Zones).Select(sky.Delay)]);
        return sky;
    }

    public static string NameOf(int node) => $"node-{node}";

    public IPAddress AddressOf(int place) => network.AddressOf(place);

    /// <summary>Puts a silo on a machine, for its next start.</summary>
    public void Place(SiloProcess silo, int place)
    {
        const string Script = "mount --bind \"$0\" /etc/hosts && exec \"$@\"";
        silo.Launcher = [.. network.LauncherOf(place), "sh", "-c", Script, HostsOf(place)];
        silo.Set(network.SettingsOf(place));
    }

    /// <summary>Returns the median time of a packet from one zone to another: into a zone, and out of one.</summary>
    public async Task<TimeSpan> MeasureDelayAsync()
    {
        using var ping = new Ping();
        List<TimeSpan> times = [];
        for (var tries = 0; times.Count < 21; tries++)
        {
            Expect.That(tries < 60, $"The zones are not connected. See the logs in {Folder}.");
            var began = Stopwatch.GetTimestamp();
            if ((await ping.SendPingAsync(AddressOf(tries % Zones), timeout: 500)).Status == IPStatus.Success)
            {
                times.Add(Stopwatch.GetElapsedTime(began));
            }
        }

        return times.Order().ElementAt(times.Count / 2);
    }

    /// <summary>Lets some machines learn where the nodes are.</summary>
    public Task PublishAsync(int[] placesOfNodes, IEnumerable<int> machines)
    {
        string[] lines =
        [
            $"127.0.0.1 localhost {Dns.GetHostName()}",
            .. placesOfNodes.Select((place, node) => $"{AddressOf(place)} {NameOf(node)}"),
        ];
        return Task.WhenAll(machines.Select(place => File.WriteAllLinesAsync(HostsOf(place), lines)));
    }

    /// <summary>Replaces all firewalls. The campaign's own requests always pass.</summary>
    /// <param name="verdictOf">Returns the rule for packets from one place to another; null for none.</param>
    public Task FilterAsync(Func<int, int, string?> verdictOf) => Task.WhenAll(Enumerable.Range(0, Places).Select(to =>
    {
        var rules =
            from sender in Enumerable.Range(0, Places)
            where sender != to && verdictOf(sender, to) is not null
            select $"add rule ip sky arriving ip saddr {AddressOf(sender)} {verdictOf(sender, to)}";
        string[] script =
        [
            "flush ruleset", "add table ip sky", "add chain ip sky arriving { type filter hook input priority 0; }",
            .. rules,
        ];
        return network.FilterAsync(to, string.Join("; ", script));
    }));

    public Task ClearAsync() => FilterAsync(static (_, _) => null);

    public ValueTask DisposeAsync() => network.DisposeAsync();

    private static Task RunAsync(IEnumerable<string> script) =>
        Processes.RunAsync(Processes.Command("sh", "-ec", string.Join('\n', script)));

    private string HostsOf(int place) => Path.Combine(Folder.FullName, $"hosts-{place}");

    /// <summary>
    /// Moves the machines of a zone to a bridge of their own. Not every kernel has netem, and wirefilter knows only
    /// whole milliseconds, so it delays one direction.
    /// </summary>
    private string Delay(int zone)
    {
        var links = Enumerable.Range(0, Places).Where(place => place % Zones == zone)
            .Select(place => network.LauncherOf(place)[^1]).ToList();
        var (socket, quiet) = ($"{Folder}/zone-{zone}", $"</dev/null >>{Folder}/zones.log 2>&1");
        return $"""
            ip link add zone{zone} up type bridge
            ip tuntap add near{zone} mode tap
            ip tuntap add far{zone} mode tap
            ip link set far{zone} master {links[0].Split('-')[0]} up
            for link in near{zone} {string.Join(' ', links)}; do ip link set $link master zone{zone} up; done
            vde_switch --daemon --hub --tap near{zone} --sock {socket} {quiet}
            setsid -f sh -c 'sleep infinity | wirefilter -v {socket}:tap://far{zone} -d LR1' {quiet}
            """;
    }
}
