using System.CommandLine;
using System.Globalization;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>
/// Counts what a write costs a disk with a journaled ext4: that of one store, and that of one PostgreSQL server. They
/// take turns. <c>bench/journaled.sh</c> makes the disk.
/// </summary>
internal static class FlushBench
{
    private const int Turns = 3;
    private const int Writes = 1000;
    private const int Rate = 200;

    public static Command CreateCommand()
    {
        var device = new Argument<string>("device") { Description = "The device of the temporary folder, as loop0." };
        var command = new Command("flushes", "Counts the flushes of a write. Start it with bench/journaled.sh.")
        {
            device,
        };
        command.SetAction(parsed => RunAsync(parsed.GetValue(device)!));
        return command;
    }

    private static async Task RunAsync(string device)
    {
        await using var stores = await EmbeddedStores.CreateAsync(Path.GetTempPath());
        await using var server = await PostgresServer.StartAsync();
        await using var table = await PlainTable.CreateAsync(server.ConnectionString());
        var client = new RegisterClient(stores.Configuration, stores.Acceptors);
        (string Name, Func<RegisterKey, byte[], Task> Write)[] systems =
        [
            ("a node's store", (key, value) => Operations.AppliedAsync(client.PutAsync(key, value))),
            ("PostgreSQL", (key, value) => PlainTable.UpsertAsync(table, key, value)),
        ];

        // A log that still grows needs the journal for its new blocks. After these writes, both overwrite theirs.
        foreach (var (_, write) in systems)
        {
            for (var i = 0; i < 2 * Operations.Keys; i++)
            {
                await write(Operations.Key(i % Operations.Keys), new byte[i < 40 ? 900_000 : Operations.ValueBytes]);
            }
        }

        await server.ExecuteAsync("CHECKPOINT");
        List<double[]>[] turns = [[], []];
        for (var turn = 0; turn < Turns * systems.Length; turn++)
        {
            turns[turn % systems.Length].Add(await MeasureAsync(device, systems[turn % systems.Length].Write));
        }

        Console.WriteLine("| for each write | flushes | commits of the journal | KiB | median, ms |");
        Console.WriteLine("| --- | --- | --- | --- | --- |");
        foreach (var ((name, _), all) in systems.Zip(turns))
        {
            var medians = all[0].Select((_, column) => all.Select(one => one[column]).Order().ElementAt(Turns / 2));
            Console.WriteLine($"| {name} | {string.Join(" | ", medians.Select(static figure => $"{figure:N2}"))} |");
        }
    }

    /// <summary>The writes pause, because a file's time of change moves only with the ticks of the kernel.</summary>
    private static async Task<double[]> MeasureAsync(string device, Func<RegisterKey, byte[], Task> write)
    {
        var (before, milliseconds) = (Count(device), new List<double>());
        while (milliseconds.Count < Writes)
        {
            await Task.Delay(1000 / Rate);
            var began = TimeProvider.System.GetTimestamp();
            await write(Operations.Key(Random.Shared.Next(Operations.Keys)), Operations.Value(Random.Shared));
            milliseconds.Add(TimeProvider.System.GetElapsedTime(began).TotalMilliseconds);
        }

        milliseconds.Sort();
        return [.. Count(device).Zip(before, static (now, then) => (now - then) / Writes), milliseconds[Writes / 2]];
    }

    /// <summary>Returns the flushes, the commits of the journal, and the written KiB so far.</summary>
    private static double[] Count(string device)
    {
        const int Sectors = 6, Flushes = 15;
        var disk = WordsOf($"/sys/block/{device}/stat");
        var journal = WordsOf($"{Directory.GetDirectories("/proc/fs/jbd2", $"{device}-*").Single()}/info");
        return [Parse(disk[Flushes]), Parse(journal[0]), Parse(disk[Sectors]) / 2];

        static string[] WordsOf(string path) =>
            File.ReadAllText(path).Split(' ', StringSplitOptions.RemoveEmptyEntries);

        static double Parse(string word) => double.Parse(word, CultureInfo.InvariantCulture);
    }
}
