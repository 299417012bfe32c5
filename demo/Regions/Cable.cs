using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace CasPaxos.Demo;

/// <summary>
/// A long cable between two machines. This process carries their packets from one TUN device to another, because not
/// every kernel has netem. The devices end with the process.
/// </summary>
internal sealed class Cable
{
    private const uint SetInterface = 0x400454ca; // TUNSETIFF
    private const short BarePackets = 0x1001; // IFF_TUN | IFF_NO_PI

    private volatile int _tripMs;
    private volatile bool _isCut;

    /// <summary>The round trip in milliseconds.</summary>
    public int TripMs { get => _tripMs; set => _tripMs = value; }

    /// <summary>True to lose all packets, without an error for their senders.</summary>
    public bool IsCut { get => _isCut; set => _isCut = value; }

    public static async Task<Cable> LayAsync(MachineRoom room, string one, string other)
    {
        var (cable, ends) = (new Cable(), await Task.WhenAll(PlugAsync(room, one, other), PlugAsync(room, other, one)));
        cable.Carry(ends[0], ends[1]);
        cable.Carry(ends[1], ends[0]);
        return cable;
    }

    private static async Task<FileStream> PlugAsync(MachineRoom room, string machine, string target)
    {
        var device = new FileStream("/dev/net/tun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite, 0);
        var (name, request) = ($"cable{Random.Shared.Next():x8}", new byte[40]);
        Encoding.ASCII.GetBytes(name, request);
        BitConverter.TryWriteBytes(request.AsSpan(16), BarePackets);
        if (Control(device.SafeFileHandle, SetInterface, request) < 0)
        {
            throw new InvalidOperationException($"No TUN device can be made: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        var space = room.NetworkOf(machine)[^1];
        using var setUp = Process.Start("sh", ["-ec", $"""
            ip link set {name} netns {space}
            ip -n {space} link set {name} up txqueuelen 10000
            ip -n {space} route add {room.AddressOf(target)} dev {name} src {room.AddressOf(machine)}
            """]);
        await setUp.WaitForExitAsync();
        return setUp.ExitCode == 0 ? device : throw new InvalidOperationException($"{machine} cannot use {name}.");
    }

    private static void Run(Action work) => new Thread(() =>
    {
        try
        {
            work();
        }
        catch (IOException)
        {
            // The machine was removed.
        }
    })
    { IsBackground = true }.Start();

    private void Carry(FileStream from, FileStream to)
    {
        var packets = new BlockingCollection<(long Sent, byte[] Bytes)>();
        Run(() =>
        {
            for (var buffer = new byte[65_536]; from.Read(buffer) is > 0 and var count;)
            {
                packets.Add((Stopwatch.GetTimestamp(), buffer[..count]));
            }
        });
        Run(() =>
        {
            foreach (var (sent, bytes) in packets.GetConsumingEnumerable())
            {
                // Thread.Sleep knows only whole milliseconds. A signal may end the sleep early.
                while ((500 * TripMs) - Stopwatch.GetElapsedTime(sent).TotalMicroseconds is >= 1 and var left)
                {
                    _ = Sleep((uint)left);
                }

                if (!IsCut)
                {
                    to.Write(bytes);
                }
            }
        });
    }

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Control(SafeFileHandle device, nuint request, byte[] argument);

    [DllImport("libc", EntryPoint = "usleep")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Sleep(uint microseconds);
}
