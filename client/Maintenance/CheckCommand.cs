using System.CommandLine;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using CasPaxos.Client.Production;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Client;

/// <summary>Measures whether a disk and a network are good enough for a slot. It needs no cluster.</summary>
internal static class CheckCommand
{
    private const int CommitBytes = 8 * 1024;
    private const int LogBytes = 4 * 1024 * 1024;
    private const int SecondsMax = 3600;
    private const int RoundTripMs = 50;

    /// <summary>Beyond this, a node's hold for a backup may end before its release arrives.</summary>
    private const int RegionsRoundTripMs = 250;

    private static readonly TimeSpan BetweenConnections = TimeSpan.FromMilliseconds(50);

    private static readonly Option<string> Folder = new("--directory")
    {
        Description = "A directory on the disk of the replica. The check writes a file of 4 MiB there, and deletes it.",
        DefaultValueFactory = _ => ".",
    };

    private static readonly Option<string[]> Peer = new("--peer")
    {
        Description = "Any open TCP port on the machine of another replica. Repeat it for each machine.",
        HelpName = "HOST:PORT",
    };

    private static readonly Option<double> Seconds = Number("--seconds", "How long to measure.", 10);
    private static readonly Option<double> SyncMax = Number("--sync-ms", "The highest p99 of a sync that passes.", 10);

    private static readonly Option<double?> RoundTripMax = new("--round-trip-ms")
    {
        Description = $"The highest p99 of a round trip that passes. Default {RoundTripMs}, and " +
            $"{RegionsRoundTripMs} with --regions.",
        HelpName = "N",
    };

    private static readonly Option<bool> Regions = new("--regions")
    {
        Description = "For a cluster that spans regions. Give one --peer for each other replica of the shard. Fails " +
            "if the other regions have no majority without this one.",
    };

    private static readonly Option<bool> AnyFileSystem = new("--allow-any-file-system")
    {
        Description = "Lets a file system pass that a node uses only with AllowAnyFileSystem.",
    };

    public static Command Create() => new("check", "Checks this machine, a backup, or a cluster for production.")
    {
        CommandLineProgram.Of(
            "perf",
            "Measures the syncs and uncached reads of a disk, and the round trips to other machines. Exit code 9 if " +
            "a check fails.",
            RunAsync,
            Folder, Peer, Seconds, SyncMax, RoundTripMax, Regions, AnyFileSystem),
        CheckFileCommand.Create(),
        ProductionCommand.Create(),
    };

    private static Option<double> Number(string name, string description, double usual) =>
        new(name) { Description = description, HelpName = "N", DefaultValueFactory = _ => usual };

    private static async Task<int> RunAsync(CommandContext context)
    {
        var time = context.Get(Seconds) is > 0 and <= SecondsMax and var seconds
            ? TimeSpan.FromSeconds(seconds)
            : throw CommandFailedException.Usage(
                $"--seconds is {context.Get(Seconds)}, but must be above 0 and at most {SecondsMax}.");
        var peers = (context.Get(Peer) ?? []).Select(ReadPeer).ToList();
        if (context.Get(Regions) && peers.Count == 0)
        {
            throw CommandFailedException.Usage("--regions needs one --peer for each other replica.");
        }

        var folder = Path.GetFullPath(context.Get(Folder)!);
        await using var file = UserFiles.Open(
            Path.Combine(folder, $"caspaxos-check-{Guid.NewGuid():n}"),
            new()
            {
                Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.DeleteOnClose,
                BufferSize = 0
            });
        context.Printer.Note($"Measuring for {time.TotalSeconds} s.");
        var measuring = Task.WhenAll(peers.Select(peer => MeasurePeerAsync(context, peer, time))
            .Prepend(Task.Run(() => MeasureDisk(context, file, time))));
        for (var second = 1; await Task.WhenAny(measuring, Task.Delay(TimeSpan.FromSeconds(1))) != measuring; second++)
        {
            context.Printer.Progress($"{second} s", second / time.TotalSeconds);
        }

        var checks = await measuring;

        // How many reads a node needs depends on its workload, so they get no verdict.
        var uncachedReads = await UncachedReads.MeasureAsync(file.Name, time / 5, context.Token);
        return Report(context, checks, uncachedReads);
    }

    /// <param name="context">The command.</param>
    /// <param name="checks">The disk, and then each peer.</param>
    /// <param name="uncachedReads">Null if they cannot be measured.</param>
    private static int Report(CommandContext context, Check[] checks, UncachedReads? uncachedReads)
    {
        var peers = checks[1..];
        var regions = context.Get(Regions) && Array.TrueForAll(peers, static one => one.Problem is null)
            ? RegionTrips.Of([.. peers.Select(static one => one.MedianMs)], checks[0].MedianMs)
            : null;
        var mayBeRegions = !context.Get(Regions) && Array.Exists(peers, static one => one.MedianMs > one.LimitMs);
        var table = new TextTable("VERDICT", "CHECK", "SAMPLES", "MEDIAN (ms)", "P99 (ms)", "LIMIT (ms)");
        foreach (var one in checks)
        {
            table.Add(
                one.Passed ? "PASS" : "FAIL", one.Name, $"{one.Samples:N0}", $"{one.MedianMs:N2}", $"{one.P99Ms:N2}",
                $"{one.LimitMs}");
        }

        var passed = Array.TrueForAll(checks, static one => one.Passed) && regions?.SurvivesLoss != false;
        return context.Finish(
            passed ? ExitCodes.Applied : ExitCodes.Problems,
            new { passed, checks, uncachedReads, regions },
            [
                .. table.Lines(),
                uncachedReads?.ToString() ?? "Uncached reads cannot be measured in this directory.",
                .. checks.Where(static one => one.Problem is not null)
                    .Select(static one => $"{one.Name}: {one.Problem}"),
                .. regions?.Lines() ?? (mayBeRegions ? ["If the peers are in other regions, add --regions."] : []),
                (passed ? "PASS" : "FAIL") + (peers.Length == 0 ? ". The network was not measured: add --peer." : ""),
            ]);
    }

    private static Uri ReadPeer(string text) =>
        Uri.TryCreate(NodeAccess.IsAddress(text) ? text : $"tcp://{text}", UriKind.Absolute, out var peer)
        && peer.Port > 0
            ? peer
            : throw CommandFailedException.Usage(
                $"--peer is '{text}', but must be a host and a port, such as db1:7070.");

    /// <summary>
    /// Writes and syncs as a store does: small commits, one after the other, in a file that does not grow.
    /// </summary>
    private static Check MeasureDisk(CommandContext context, FileStream file, TimeSpan time)
    {
        var (folder, latencies) = (Path.GetDirectoryName(file.Name)!, new LatencyHistogram());
        var problem = context.Get(AnyFileSystem)
            ? null
            : StorePlace.FindProblem(folder) ?? PodFolder.FindProblem(folder);
        try
        {
            var bytes = new byte[LogBytes];
            Random.Shared.NextBytes(bytes);
            file.Write(bytes);
            DiskSync.SyncFile(file);
            var clock = Stopwatch.StartNew();
            do
            {
                context.Token.ThrowIfCancellationRequested();
                file.Position %= LogBytes;
                var began = clock.Elapsed;
                file.Write(bytes, Random.Shared.Next(LogBytes - CommitBytes), CommitBytes);
                DiskSync.SyncFile(file);
                latencies.Add(clock.Elapsed - began);
            }
            while (clock.Elapsed < time);
        }
        catch (IOException failure)
        {
            problem = failure.Message;
        }

        return Check.Of($"sync in {folder}", latencies, context.Get(SyncMax), problem);
    }

    /// <summary>Opens connections. Each takes one round trip.</summary>
    private static async Task<Check> MeasurePeerAsync(CommandContext context, Uri peer, TimeSpan time)
    {
        var (latencies, problem) = (new LatencyHistogram(), default(string));
        try
        {
            // The first connection also resolves the name, so it does not count.
            var (address, _) = await ConnectAsync(context, new DnsEndPoint(peer.DnsSafeHost, peer.Port));
            var clock = Stopwatch.StartNew();
            do
            {
                latencies.Add((await ConnectAsync(context, address)).Took);
                await Task.Delay(BetweenConnections, context.Token);
            }
            while (clock.Elapsed < time);
        }
        catch (Exception failure) when (failure is SocketException or TimeoutException)
        {
            problem = failure.Message;
        }

        var limit = context.Get(RoundTripMax) ?? (context.Get(Regions) ? RegionsRoundTripMs : RoundTripMs);
        return Check.Of($"round trip to {peer.Host}:{peer.Port}", latencies, limit, problem);
    }

    private static async Task<(EndPoint Address, TimeSpan Took)> ConnectAsync(CommandContext context, EndPoint address)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        var began = Stopwatch.GetTimestamp();
        await socket.ConnectAsync(address).WaitAsync(context.Settings.Timeout, context.Token);
        return (socket.RemoteEndPoint!, Stopwatch.GetElapsedTime(began));
    }

    private sealed record Check(
        string Name, long Samples, double MedianMs, double P99Ms, double LimitMs, string? Problem)
    {
        public bool Passed => Problem is null && P99Ms <= LimitMs;

        public static Check Of(string name, LatencyHistogram latencies, double limit, string? problem) => new(
            name,
            latencies.Count,
            latencies.Quantile(0.5).TotalMilliseconds,
            latencies.Quantile(0.99).TotalMilliseconds,
            limit,
            problem);
    }
}
