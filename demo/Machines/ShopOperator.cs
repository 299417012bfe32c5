using System.Security.Cryptography;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Demo;

/// <summary>Starts the shop with the settings of the manual, and runs the manual's commands.</summary>
/// <param name="room">The machines.</param>
/// <param name="shop">The program of the shop.</param>
internal sealed class ShopOperator(MachineRoom room, string shop)
{
    private const string DataDirectory = $"{MachineRoom.Disk}/shop";
    private const string Section = "CasPaxos:Cluster:";
    private const string TrustedNetwork = "CasPaxos:AllowOpenSiloPort"; // Only the demo reaches its machines.
    private const string Cli = "caspaxos-cli.dll";
    private const int AttemptsMax = 5;

    /// <summary>The exit codes after which <c>caspaxos</c> may be repeated. A very busy computer causes them.</summary>
    private static readonly int[] TooFewAnswered = [4, 5, 6];

    private static readonly string Web =
        $"--urls=http://*:{Customers.Port} --Logging:LogLevel:Default=Warning";

    private readonly string _clusterSecret = RandomNumberGenerator.GetHexString(64);
    private readonly string _clientSecret = RandomNumberGenerator.GetHexString(64);

    /// <summary>The setting of this name; null for its default, ten minutes.</summary>
    public string? ReplaceAfter { get; set; }

    /// <summary>False where the temporary folder is in memory or in a container's writable layer.</summary>
    public bool HasRealDisks => room.FileSystem is "ext2" or "ext3" or "ext4" or "xfs" or "btrfs" or "zfs";

    public static string UrlOf(string node) => $"http://{node}:7070";

    public SiloProcess StartNode(string machine, string[] nodes) =>
        room.Start(machine, shop, OfNode(machine, nodes), Web);

    public SiloProcess StartClient(string machine, string[] nodes) =>
        room.Start(machine, shop, OfClient(nodes), $"{Web} --OnlyClient=true");

    /// <summary>Starts the shop beside others on its machine, which is also its zone.</summary>
    /// <param name="machine">The machine.</param>
    /// <param name="nodes">The machines with nodes.</param>
    /// <param name="place">0 for the client, 1 for the node, and 2 for a silo without a replica.</param>
    public SiloProcess StartInRegion(string machine, string[] nodes, int place)
    {
        var settings = place == 1 ? OfNode(machine, nodes) : OfClient(nodes);
        settings[$"{Section}Zone"] = machine;
        if (place > 0)
        {
            settings[$"{Section}PlaceGrainsInCallerZone"] = "true";
            settings[$"{Section}ClusterSecrets:0"] = _clusterSecret;
            settings[TrustedNetwork] = "true";
            settings["Orleans:Endpoints:AdvertisedIPAddress"] = $"{room.AddressOf(machine)}";
            settings["Orleans:Endpoints:SiloPort"] = $"{11110 + place}";
            settings["Orleans:Endpoints:GatewayPort"] = $"{30000 + place}";
        }

        return room.Start(
            machine, shop, settings, $"{Web} --urls=http://*:{Customers.Port + place} --OnlyClient={place == 0}");
    }

    /// <summary>Starts <c>caspaxos</c> as a client of the silos, and does not wait for it.</summary>
    public SiloProcess BeginClientCommand(string machine, string arguments) => Begin(
        machine,
        "caspaxos",
        Cli,
        $"{arguments} --nodes {UrlOf(machine)}",
        new() { ["CASPAXOS_SECRET"] = _clientSecret });

    /// <summary>Runs <c>caspaxos-silo init</c> with the settings of the first node.</summary>
    public Task InitializeAsync(string machine, string[] nodes) =>
        RunAsync(machine, "caspaxos-silo", "caspaxos-silo.dll", "init", OfNode(nodes[0], nodes));

    /// <summary>Runs <c>caspaxos</c>, which finds the other nodes through this one.</summary>
    public Task CommandAsync(string machine, string node, string arguments) =>
        RunAsync(machine, "caspaxos", Cli, arguments, OfCommand([node]));

    /// <summary>Starts <c>caspaxos</c>, and does not wait for it.</summary>
    public SiloProcess BeginCommand(string machine, string node, string arguments) =>
        Begin(machine, "caspaxos", Cli, arguments, OfCommand([node]));

    /// <summary>Makes a cluster of empty nodes from a backup.</summary>
    public Task RestoreAsync(string machine, string[] nodes, string backup) =>
        RunAsync(machine, "caspaxos", Cli, $"restore --init {backup}", OfCommand(nodes));

    /// <summary>Returns the settings of an Orleans client.</summary>
    public Dictionary<string, string> OfClient(IEnumerable<string> nodes) =>
        new(nodes.Select((node, number) => KeyValuePair.Create($"{Section}Nodes:{number}", UrlOf(node))))
        {
            [$"{Section}ClientSecrets:0"] = _clientSecret,
        };

    private SiloProcess Begin(
        string machine, string name, string program, string arguments, Dictionary<string, string> settings)
    {
        Story.Note($"{machine}$ {name} {arguments}");
        return room.Start(machine, Path.Combine(AppContext.BaseDirectory, program), settings, arguments);
    }

    private async Task RunAsync(
        string machine, string name, string program, string arguments, Dictionary<string, string> settings)
    {
        for (var attempt = 1; ; attempt++)
        {
            var command = Begin(machine, name, program, arguments, settings);
            var exitCode = await command.WaitForExitAsync(TimeSpan.FromMinutes(10));
            Story.Quote(command.ReadLog());
            if (exitCode == 0)
            {
                return;
            }

            if (!TooFewAnswered.Contains(exitCode) || attempt == AttemptsMax)
            {
                throw new InvalidOperationException($"{name} {arguments} has ended with the exit code {exitCode}.");
            }
        }
    }

    private Dictionary<string, string> OfCommand(string[] nodes) => new()
    {
        ["CASPAXOS_DIRECT"] = string.Join('|', nodes.Select(UrlOf)),
        ["CASPAXOS_SECRET"] = _clusterSecret,
    };

    private Dictionary<string, string> OfNode(string machine, string[] nodes)
    {
        var settings = OfClient(nodes);
        settings[$"{Section}Node"] = UrlOf(machine);
        settings[$"{Section}DataDirectory"] = DataDirectory;
        settings[$"{Section}ClusterSecrets:0"] = _clusterSecret;
        settings[$"{Section}CanBeSpare"] = "true";
        settings[TrustedNetwork] = "true";
        if (ReplaceAfter is not null)
        {
            settings[$"{Section}ReplaceAfter"] = ReplaceAfter;
        }

        if (!HasRealDisks)
        {
            settings[$"{Section}AllowAnyFileSystem"] = "true";
        }

        return settings;
    }
}
