using System.Diagnostics;
using System.Globalization;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using Spectre.Console;

namespace CasPaxos.Bench;

/// <summary>
/// Measures embedded stores of several sizes: the file, the time until the first answer after a restart, and the CPU
/// time and the disk bytes of the requests to random registers. Disk bytes are known only on Linux.
/// </summary>
internal sealed class StoreSizeBench(EmbeddedStores store, int registers, int bytes, int batch)
{
    private const int Few = 1_000;

    private static readonly ProposerId Proposer = new(Guid.NewGuid());

    private readonly Random _random = new(1);
    private readonly byte[] _value = new byte[bytes];
    private long _counter;

    /// <param name="folder">Where to make the stores.</param>
    /// <param name="registers">The number of registers in the largest store.</param>
    /// <param name="duration">The time for each kind of request.</param>
    /// <param name="onlyBytes">Only the cases with values of this size; null for all.</param>
    public static async Task RunAsync(string folder, int registers, TimeSpan duration, int? onlyBytes)
    {
        var table = new Table().AddColumns(
            "registers", "bytes", "batch", "file ÷ values", "start ms", "accept us", "disk ÷ value", "prepare us",
            "read us", "memory MiB");
        (int Registers, int Bytes, int Batch)[] cases =
        [
            (Few, 128, 50), (registers, 128, 50), (registers / 2, 1_000, 50), (registers / 2, 1_000, 7),
            (Few, 4_200, 50), (Few, 33_000, 1), (Few, 33_000, 8), (Few / 10, 1 << 20, 1),
        ];
        foreach (var (count, bytes, batch) in cases.Where(one => one.Bytes == (onlyBytes ?? one.Bytes)))
        {
            await using var store = await EmbeddedStores.CreateAsync(folder);
            var figures = await new StoreSizeBench(store, count, bytes, batch).MeasureAsync(duration);
            table.AddRow([.. figures.Select(static one => one.ToString("#,0.##", CultureInfo.InvariantCulture))]);
        }

        AnsiConsole.Profile.Width = Math.Max(AnsiConsole.Profile.Width, 130);
        AnsiConsole.Write(table);
    }

    private static long DiskBytes() => OperatingSystem.IsLinux()
        ? File.ReadLines("/proc/self/io").Select(static line => line.Split(": "))
            .Where(static words => words[0] == "write_bytes")
            .Sum(static words => long.Parse(words[1], CultureInfo.InvariantCulture))
        : 0;

    private async Task<double[]> MeasureAsync(TimeSpan duration)
    {
        foreach (var some in Enumerable.Range(0, registers).Chunk(Math.Max(1, 250_000 / bytes)))
        {
            await store.AskAsync([.. some.Select(register => Call(register, Accept()))]);
        }

        await store.ReopenAsync();
        var began = Stopwatch.GetTimestamp();
        await store.AskAsync([Call(0, new AcceptorRequest.Read(1))]);
        var (start, file) = (Stopwatch.GetElapsedTime(began), store.FileBytes);
        await CostAsync(Accept, duration / 2); // Until rows move into the tables as fast as they change.
        var accept = await CostAsync(Accept, duration);
        var prepare = await CostAsync(() => new AcceptorRequest.Prepare(1, NextBallot()), duration / 2);
        var read = await CostAsync(static () => new AcceptorRequest.Read(1), duration / 2);
        return
        [
            registers, bytes, batch, file / (double)registers / bytes, Math.Round(start.TotalMilliseconds),
            accept.Microseconds, accept.DiskBytes / bytes, prepare.Microseconds, read.Microseconds,
            Environment.WorkingSet >> 20,
        ];
    }

    private async Task<(double Microseconds, double DiskBytes)> CostAsync(Func<AcceptorRequest> next, TimeSpan duration)
    {
        var (cpu, disk, began) = (Environment.CpuUsage.TotalTime, DiskBytes(), Stopwatch.GetTimestamp());
        var requests = 0.0;
        for (; Stopwatch.GetElapsedTime(began) < duration; requests += batch)
        {
            await store.AskAsync([.. Enumerable.Range(0, batch).Select(_ => Call(_random.Next(registers), next()))]);
        }

        var microseconds = (Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds;
        return (Math.Round(microseconds / requests, 1), (DiskBytes() - disk) / requests);
    }

    private static AcceptorCall Call(int register, AcceptorRequest request) =>
        new(new RegisterKey($"bench/register/{register}"), request);

    /// <summary>All bytes change, because the store does not write a part of a value that it has already.</summary>
    private AcceptorRequest.Accept Accept()
    {
        Random.Shared.NextBytes(_value);
        return new(1, NextBallot(), _value.ToArray(), Ballot.Zero);
    }

    private Ballot NextBallot() =>
        new(_counter = Math.Max(_counter + 1, Ballot.CounterAt(TimeProvider.System.GetUtcNow())), Proposer);
}
