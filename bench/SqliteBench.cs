using System.Diagnostics;
using System.Globalization;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite;
using Spectre.Console;

namespace CasPaxos.Bench;

/// <summary>
/// Measures the cost of one batch in an embedded store, and of a plain commit with as many rows: the allocated memory,
/// and the CPU time of the whole process, including its time in the operating system. There are 1,000 registers with
/// values of 128 bytes. Batches run one after the other.
/// </summary>
internal sealed class SqliteBench(SqliteAcceptor acceptor, PlainSqlite plain, TimeSpan duration)
{
    private const int Registers = 1_000;

    private static readonly ProposerId Proposer = new(Guid.NewGuid());

    private readonly RegisterKey[] _keys =
        [.. Enumerable.Range(0, Registers).Select(i => new RegisterKey($"bench/register/{i}"))];

    private readonly byte[] _value = new byte[128];
    private readonly List<Cost> _costs = [];
    private long _counter;
    private int _next;

    public static async Task RunAsync(string folder, TimeSpan duration, JsonLines json)
    {
        // The first run only makes the runtime compile the code. It needs thousands of commits for this, and a slow
        // disk allows only few in a second. So it runs in memory if possible.
        var memory = Directory.Exists("/dev/shm") ? "/dev/shm" : folder;
        await MeasureAllAsync(memory, duration / 2);
        Print(await MeasureAllAsync(folder, duration), json);
    }

    private static async Task<List<Cost>> MeasureAllAsync(string folder, TimeSpan duration)
    {
        await using var store = await EmbeddedStores.CreateAsync(folder);
        using var plain = new PlainSqlite(Path.Combine(store.Folder, "plain.db"));
        var bench = new SqliteBench(store.Acceptors[0], plain, duration);
        await bench.MeasureAllAsync();
        return bench._costs;
    }

    private sealed record Cost(string Op, int Rows, double BatchesPerS, double CpuUsPerBatch, double BytesPerRow);

    private async Task MeasureAllAsync()
    {
        foreach (var rows in (int[])[Registers, 1, 10, 50])
        {
            await MeasureAsync("plain commit", rows, WritePlain);
            await MeasureAsync("accept", rows, count => AskAsync(count, Accept));
        }

        foreach (var rows in (int[])[1, 10, 50])
        {
            await MeasureAsync("read", rows, count => AskAsync(count, static () => new AcceptorRequest.Read(1)));
        }
    }

    private async Task MeasureAsync(string operation, int rows, Func<int, Task> run)
    {
        await RepeatAsync(rows, run, duration / 5);
        if (rows == Registers)
        {
            return; // This run only filled the store.
        }

        var (cpu, bytes, began) = (Cpu(), GC.GetTotalAllocatedBytes(), Stopwatch.GetTimestamp());
        var batches = await RepeatAsync(rows, run, duration);
        _costs.Add(new Cost(
            operation,
            rows,
            Math.Round(batches / Stopwatch.GetElapsedTime(began).TotalSeconds),
            Math.Round((Cpu() - cpu).TotalMicroseconds / batches, 1),
            Math.Round((GC.GetTotalAllocatedBytes() - bytes) / (double)batches / rows)));
    }

    private static async Task<int> RepeatAsync(int rows, Func<int, Task> run, TimeSpan time)
    {
        var (batches, began) = (0, Stopwatch.GetTimestamp());
        do
        {
            await run(rows);
            batches++;
        }
        while (Stopwatch.GetElapsedTime(began) < time);

        return batches;
    }

    private Task<IReadOnlyList<AcceptorReply>> AskAsync(int rows, Func<AcceptorRequest> next)
    {
        var batch = new AcceptorCall[rows];
        for (var i = 0; i < rows; i++)
        {
            batch[i] = new AcceptorCall(NextKey(), next());
        }

        return acceptor.AskAsync(batch, default);
    }

    private Task WritePlain(int rows)
    {
        var batch = new (byte[] Key, long Counter)[rows];
        for (var i = 0; i < rows; i++)
        {
            batch[i] = (NextKey().ToUtf8(), ++_counter);
        }

        plain.Write(batch, _value);
        return Task.CompletedTask;
    }

    private AcceptorRequest.Accept Accept()
    {
        var ballot = new Ballot(++_counter, Proposer);
        return new(1, ballot, _value, ballot with { Counter = _counter + 1 });
    }

    /// <summary>Returns all keys in turn. Consecutive keys are seldom on the same page of the store.</summary>
    private RegisterKey NextKey() => _keys[(_next += 389) % Registers];

    private static TimeSpan Cpu()
    {
        using var self = Process.GetCurrentProcess();
        return self.TotalProcessorTime;
    }

    private static void Print(List<Cost> costs, JsonLines json)
    {
        costs.ForEach(json.Add);
        var table = new Table()
            .AddColumns("operation", "rows", "batches/s", "CPU us a batch", "CPU us a row", "bytes a row");
        foreach (var cost in costs)
        {
            table.AddRow(
                cost.Op,
                $"{cost.Rows}",
                Number(cost.BatchesPerS),
                Number(cost.CpuUsPerBatch),
                Number(cost.CpuUsPerBatch / cost.Rows),
                Number(cost.BytesPerRow));
        }

        AnsiConsole.Write(table);
    }

    private static string Number(double value) => value.ToString("N1", CultureInfo.InvariantCulture);
}
