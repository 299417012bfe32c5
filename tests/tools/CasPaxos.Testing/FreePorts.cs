using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace CasPaxos.Testing;

/// <summary>Chooses ports on the loopback interface for servers that use the same port after a restart.</summary>
public static class FreePorts
{
    private const int First = 12_000;
    private const int RangeSize = 1_000;
    private const int Ranges = 20;

    private static readonly ConcurrentDictionary<int, byte> Taken = new();

    /// <summary>
    /// The ports that belong to this process until it ends. Other suites run at the same time, and their ports may be
    /// free while their servers restart.
    /// </summary>
    private static readonly (FileStream Claim, int First) Range = ClaimRange();

    /// <summary>Ports that no suite gets, for a program that chooses its own. Outgoing connections get none.</summary>
    public static (int First, int Last) Spare => (First + (Ranges * RangeSize), 32_767);

    /// <summary>
    /// Returns a free port, and never the same one twice. All ports are below the range for outgoing connections.
    /// Otherwise such a connection could take the port of a server while the server restarts.
    /// </summary>
    public static int Next()
    {
        while (true)
        {
            var port = Range.First + Random.Shared.Next(RangeSize);
            if (TryTake(port))
            {
                return port;
            }
        }
    }

    /// <summary>Returns the first of ten free ports in a row. Its last digit is 0.</summary>
    public static int NextTen()
    {
        while (true)
        {
            var first = Range.First + (10 * Random.Shared.Next(RangeSize / 10));
            if (Enumerable.Range(first, 10).All(TryTake))
            {
                return first;
            }
        }
    }

    /// <summary>Takes a port, unless it was taken before or another program uses it.</summary>
    private static bool TryTake(int port)
    {
        if (!Taken.TryAdd(port, 0))
        {
            return false;
        }

        using var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static (FileStream Claim, int First) ClaimRange()
    {
        for (var range = Random.Shared.Next(Ranges); ; range = (range + 1) % Ranges)
        {
            var first = First + (range * RangeSize);
            try
            {
                var file = Path.Combine(Path.GetTempPath(), $"caspaxos-ports-{first}");
                var claim = new FileStream(
                    file, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, 1, FileOptions.DeleteOnClose);
                AppDomain.CurrentDomain.ProcessExit += (_, _) => claim.Dispose(); // Removes the file.
                return (claim, first);
            }
            catch (Exception taken) when (taken is IOException or UnauthorizedAccessException)
            {
                Thread.Sleep(10); // Another process has this range. Try the next one.
            }
        }
    }
}
