using System.Diagnostics;
using System.Globalization;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using Spectre.Console;

namespace CasPaxos.Bench;

/// <summary>
/// Measures an embedded store as it grows: the size of its files, the time until it answers after a restart, its rate
/// and the memory of the process.
/// </summary>
internal sealed class StoreSizeBench(EmbeddedStores store, TimeSpan duration)
{
    private const int Few = 1_000;
    private const int RowsPerBatch = 50;

    private static readonly ProposerId Proposer = new(Guid.NewGuid());

    private readonly Random _random = new(1);
    private readonly Table _table = new Table()
        .AddColumns("store", "file bytes each", "start ms", "accepts/s", "reads/s", "memory MiB");

    private long _counter;

    /// <param name="folder">Where to make the store.</param>
    /// <param name="registers">The number of registers in the large store.</param>
    /// <param name="duration">The time for each rate.</param>
    public static async Task RunAsync(string folder, int registers, TimeSpan duration)
    {
        await using var store = await EmbeddedStores.CreateAsync(folder);
        var bench = new StoreSizeBench(store, duration);
        await bench.FillAsync(Few, bytes: 128);
        await bench.MeasureAsync($"{Few:N0} registers of 128 bytes", Few, bytes: 128);
        for (var i = 0; i < 1_000; i++)
        {
            await bench.FillAsync(Few, bytes: 128);
        }

        await bench.MeasureAsync("the same after 1,000,000 changes", Few, bytes: 128);
        await bench.FillAsync(registers, bytes: 128);
        await bench.MeasureAsync($"{registers:N0} registers of 128 bytes", registers, bytes: 128);

        await using var large = await EmbeddedStores.CreateAsync(folder);
        var ofLarge = new StoreSizeBench(large, duration);
        await ofLarge.FillAsync(Few, bytes: 1 << 20);
        await ofLarge.MeasureAsync($"{Few:N0} registers of 1 MiB", Few, bytes: 1 << 20);
        AnsiConsole.Profile.Width = Math.Max(AnsiConsole.Profile.Width, 100);
        AnsiConsole.Write(bench._table);
        AnsiConsole.Write(ofLarge._table);
    }

    private static AcceptorCall Read(int register) => new(KeyOf(register), new AcceptorRequest.Read(1));

    private static RegisterKey KeyOf(int register) => new($"bench/register/{register}");

    private static int RowsFor(int bytes) => bytes < 1024 ? RowsPerBatch : 1;

    private async Task FillAsync(int registers, int bytes)
    {
        for (var first = 0; first < registers; first += RowsFor(bytes))
        {
            var count = Math.Min(RowsFor(bytes), registers - first);
            await store.AskAsync([.. Enumerable.Range(first, count).Select(register => Accept(register, bytes))]);
        }
    }

    private async Task MeasureAsync(string name, int registers, int bytes)
    {
        var began = Stopwatch.GetTimestamp();
        await store.ReopenAsync();
        await store.AskAsync([Read(0)]);
        var start = Stopwatch.GetElapsedTime(began);
        var size = store.FileBytes;
        var accepts = await RateAsync(registers, bytes, register => Accept(register, bytes));
        var reads = await RateAsync(registers, bytes, Read);
        using var self = Process.GetCurrentProcess();
        _table.AddRow(
            name,
            Number(size / registers),
            Number(start.TotalMilliseconds),
            Number(accepts),
            Number(reads),
            Number(self.WorkingSet64 >> 20));
    }

    private async Task<double> RateAsync(int registers, int bytes, Func<int, AcceptorCall> next)
    {
        var (rows, began) = (0, Stopwatch.GetTimestamp());
        while (Stopwatch.GetElapsedTime(began) < duration)
        {
            await store.AskAsync(
                [.. Enumerable.Range(0, RowsFor(bytes)).Select(_ => next(_random.Next(registers)))]);
            rows += RowsFor(bytes);
        }

        return rows / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    private AcceptorCall Accept(int register, int bytes)
    {
        var ballot = new Ballot(++_counter, Proposer);
        return new(KeyOf(register), new AcceptorRequest.Accept(1, ballot, new byte[bytes], Ballot.Zero));
    }

    private static string Number(double value) => value.ToString("N0", CultureInfo.InvariantCulture);
}
