using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Demo;

/// <summary>
/// Machines on one network. Each has its own address, host name, boot id and disk, and all have the same paths. A
/// process gets these from its own network, UTS and mount namespaces, so the real machine keeps its name and mounts.
/// </summary>
internal sealed class MachineRoom : IAsyncDisposable
{
    /// <summary>Where each machine has its disk. Linux has this folder, and seldom anything in it.</summary>
    public const string Disk = "/srv";

    private const string Boot = $"""
        hostname "$1"
        mount --bind "$2/hosts" /etc/hosts
        mount --bind "$2/$1/boot_id" /proc/sys/kernel/random/boot_id
        mount --bind "$2/$1/disk" {Disk}
        cd {Disk}
        shift 2
        exec "$@"
        """;

    private readonly List<SiloProcess> _processes = [];
    private readonly TemporaryFolder _folder = new("caspaxos-machines-");
    private readonly SiloNetwork _network;
    private readonly string[] _names;

    private MachineRoom(SiloNetwork network, string[] names) => (_network, _names) = (network, names);

    /// <summary>The name of the file system of the disks, such as <c>ext4</c>.</summary>
    public string FileSystem => new DriveInfo(_folder.PathOf()).DriveFormat;

    public static async Task<MachineRoom> CreateAsync(params string[] names)
    {
        var room = new MachineRoom(await SiloNetwork.CreateAsync(names.Length), names);
        await File.WriteAllLinesAsync(
            room._folder.PathOf("hosts"),
            ["127.0.0.1 localhost", .. names.Select(name => $"{room.AddressOf(name)} {name}")]);
        foreach (var name in names)
        {
            Directory.CreateDirectory(room._folder.PathOf(name, "disk"));
            await File.WriteAllTextAsync(room._folder.PathOf(name, "boot_id"), $"{Guid.NewGuid()}\n");
        }

        return room;
    }

    public IPAddress AddressOf(string machine) => _network.AddressOf(Array.IndexOf(_names, machine));

    /// <summary>Returns the command that runs a program in a machine's network. It ends with that one's name.</summary>
    public IReadOnlyList<string> NetworkOf(string machine) => _network.LauncherOf(Array.IndexOf(_names, machine));

    /// <summary>Starts a .NET program on a machine. It reads its settings from the environment.</summary>
    public SiloProcess Start(
        string machine, string program, IReadOnlyDictionary<string, string> settings, string arguments = "")
    {
        string[] launcher =
        [
            .. NetworkOf(machine),
            "unshare", "--mount", "--uts", "--propagation", "private", "sh", "-ec", Boot, "sh", machine,
            _folder.PathOf(),
        ];
        var log = _folder.PathOf($"{machine}-{_processes.Count}.log");
        _processes.Add(SiloProcess.Start(settings, log, arguments, launcher, program));
        return _processes[^1];
    }

    /// <summary>Ends what runs on a machine at once, and gives the machine an empty disk.</summary>
    public async Task WipeAsync(string machine, SiloProcess running)
    {
        await running.KillAsync();
        Directory.Delete(_folder.PathOf(machine, "disk"), recursive: true);
        Directory.CreateDirectory(_folder.PathOf(machine, "disk"));
    }

    /// <summary>Destroys a machine with its disk. The others get no word of it, not even a closed connection.</summary>
    public async Task DestroyAsync(string machine, SiloProcess running)
    {
        await _network.CutAsync(Array.IndexOf(_names, machine));
        await running.KillAsync();
        Directory.Delete(_folder.PathOf(machine), recursive: true);
    }

    /// <summary>Returns the end of the output of each process that has run.</summary>
    public IEnumerable<string> LastWords() => _processes.Select(process =>
        $"--- {Path.GetFileName(process.Log)}\n{string.Join('\n', process.ReadLog().Split('\n').TakeLast(40))}");

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes)
        {
            await process.DisposeAsync();
        }

        _folder.Dispose();
        await _network.DisposeAsync();
    }
}
