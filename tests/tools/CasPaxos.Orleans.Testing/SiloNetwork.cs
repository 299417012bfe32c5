using System.Net;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Testing;

/// <summary>
/// A virtual network on this machine, with a network namespace for each silo. A test can cut the connection between
/// silos. Packets then go to a hardware address that does not exist, so no silo gets an error. Needs root. The network
/// is removed at the latest when the process ends.
/// </summary>
public sealed class SiloNetwork : IAsyncDisposable, ILeftover
{
    private const string Nobody = "02:00:00:00:00:fe"; // A hardware address that no interface has.

    private static readonly Lazy<Task<string?>> Check = new(CheckAsync);

    private readonly string _name = $"cp{Random.Shared.Next(0x10000):x4}";
    private readonly string _subnet = $"198.18.{Random.Shared.Next(256)}"; // Reserved for tests (RFC 2544).
    private readonly int _silos;

    private SiloNetwork(int silos)
    {
        _silos = silos;
        LeftoverCollector.Add(this);
    }

    /// <summary>The address at which the silos can reach the test process.</summary>
    public IPAddress Host => IPAddress.Parse($"{_subnet}.1");

    /// <summary>Null if this machine allows such a network; otherwise the reason why not.</summary>
    public static Task<string?> SkipReasonAsync() => Check.Value;

    /// <summary>Creates the network.</summary>
    public static async Task<SiloNetwork> CreateAsync(int silos)
    {
        var network = new SiloNetwork(silos);
        try
        {
            await RunAsync(string.Join('\n', network.Creation()));
            return network;
        }
        catch
        {
            await network.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates the network if this machine allows one. Otherwise says why not, and returns null.</summary>
    public static async Task<SiloNetwork?> TryCreateAsync(int silos)
    {
        if (await SkipReasonAsync() is { } reason)
        {
            Console.WriteLine($"No silo is cut off. {reason}");
            return null;
        }

        return await CreateAsync(silos);
    }

    /// <summary>Returns the address of a silo.</summary>
    public IPAddress AddressOf(int silo) => IPAddress.Parse($"{_subnet}.{10 + silo}");

    /// <summary>Returns the settings that a silo needs in its namespace.</summary>
    public Dictionary<string, string> SettingsOf(int silo) => new()
    {
        ["Silo:AdvertisedIPAddress"] = $"{AddressOf(silo)}",
        ["Silo:AllowOpenHttp"] = "true",
        ["CasPaxos:AllowOpenSiloPort"] = "true",
        ["Silo:HttpUrl"] = $"http://{AddressOf(silo)}:8080",
    };

    /// <summary>Returns the command that runs a program in the namespace of a silo, in the same process.</summary>
    public IReadOnlyList<string> LauncherOf(int silo) => ["ip", "netns", "exec", Namespace(silo)];

    /// <summary>Runs a script of nftables in the namespace of a silo.</summary>
    public Task FilterAsync(int silo, string script) =>
        Processes.RunAsync(Processes.Command("ip", [.. LauncherOf(silo).Skip(1), "nft", script]));

    /// <summary>Loses all packets between a silo and the other silos, in both directions.</summary>
    public Task CutAsync(int silo) => CutAsync(Pairs(silo));

    /// <summary>Loses all packets between two silos, in both directions.</summary>
    public Task CutAsync(int silo, int other) => CutAsync([(silo, other), (other, silo)]);

    /// <summary>Undoes <see cref="CutAsync(int)"/>.</summary>
    public Task JoinAsync(int silo) => RunAsync(string.Join('\n', Pairs(silo).Select(pair =>
        $"ip -n {Namespace(pair.From)} neigh del {AddressOf(pair.To)} dev eth0")));

    /// <summary>Undoes all cuts, also those that overlap.</summary>
    public Task JoinAllAsync() => RunAsync(string.Join('\n', Enumerable.Range(0, _silos).Select(silo =>
        $"ip -n {Namespace(silo)} neigh flush dev eth0 nud permanent")));

    /// <summary>Removes the network.</summary>
    public ValueTask DisposeAsync()
    {
        Remove();
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public void Remove()
    {
        LeftoverCollector.Forget(this);
        var removal = Enumerable.Range(0, _silos).Select(silo => $"ip netns del {Namespace(silo)}")
            .Append($"ip link del {_name}");
        using var process = System.Diagnostics.Process.Start(
            "sh", ["-c", $"{{ {string.Join("; ", removal)}; }} 2>/dev/null"]);
        process.WaitForExit();
    }

    private static async Task<string?> CheckAsync()
    {
        if (!Processes.IsRoot)
        {
            return "Only root can create networks.";
        }

        try
        {
            var network = await CreateAsync(1);
            await network.DisposeAsync();
            return null;
        }
        catch (Exception failure) when (failure is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            return $"This machine does not allow network namespaces: {failure.Message}";
        }
    }

    private IEnumerable<string> Creation()
    {
        yield return "set -e";
        yield return $"ip link add {_name} type bridge";
        yield return $"ip addr add {Host}/24 dev {_name}";
        yield return $"ip link set {_name} up";
        for (var silo = 0; silo < _silos; silo++)
        {
            var inside = Namespace(silo);
            yield return $"ip netns add {inside}";
            yield return $"ip link add {inside} type veth peer name eth0 netns {inside}";
            yield return $"ip link set {inside} master {_name} up";
            yield return $"ip -n {inside} addr add {AddressOf(silo)}/24 dev eth0";
            yield return $"ip -n {inside} link set eth0 up";
            yield return $"ip -n {inside} link set lo up";
        }
    }

    private Task CutAsync(IEnumerable<(int From, int To)> ways) => RunAsync(string.Join('\n', ways.Select(way =>
        $"ip -n {Namespace(way.From)} neigh replace {AddressOf(way.To)} lladdr {Nobody} dev eth0 nud permanent")));

    private IEnumerable<(int From, int To)> Pairs(int silo) =>
        Enumerable.Range(0, _silos).Where(other => other != silo)
            .SelectMany(other => ((int, int)[])[(silo, other), (other, silo)]);

    private string Namespace(int silo) => $"{_name}-{silo}";

    private static Task RunAsync(string script) => Processes.RunAsync(Processes.Command("sh", "-ec", script));
}
