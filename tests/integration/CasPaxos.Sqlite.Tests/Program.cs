using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests;

/// <summary>Runs campaigns, and is the process that tests kill.</summary>
internal static class Program
{
    private const string Usage = """
        flips <count> [seed]   Flips bytes in the files of a store, and looks for wrong answers.
        kills <count> [seed]   Kills processes at every step of their commits, and looks what the store holds.
        """;

    public static async Task<int> RunAsync(string[] arguments)
    {
        switch (arguments)
        {
            case ["flips", var count, .. var seed]:
                var flips = await Flips.RunAsync(int.Parse(count), seed.Length == 0 ? 1 : int.Parse(seed[0]));
                Console.WriteLine($"{flips.Refused} refused, {flips.Right} right, {flips.Wrong.Count} wrong");
                flips.Wrong.Take(20).ToList().ForEach(Console.WriteLine);
                return flips.Wrong.Count == 0 ? 0 : 1;
            case ["kills", var count, .. var seed]:
                var answered = await Kills.RunAsync(int.Parse(count), seed.Length == 0 ? 1 : int.Parse(seed[0]));
                Console.WriteLine($"{answered} batches were answered, and none is lost");
                return 0;
            case ["live", var path, var from, var killAt, var part]:
                await Kills.LiveAsync(path, long.Parse(from), long.Parse(killAt), int.Parse(part));
                return 0;
            case ["work", var root, var openings, var changes]:
                await PowerLoss.Workload.RunAsync(root, int.Parse(openings), int.Parse(changes));
                return 0;
            case ["open", var path, .. var step]:
                try
                {
                    using var files = step is [var at] ? Kills.KillingAt(long.Parse(at), part: 1) : null;
                    Store.Open(TestStores.OptionsFor(path) with { Files = files }).Dispose();
                    Console.WriteLine("opened");
                }
                catch (StoreException failure)
                {
                    Console.WriteLine(failure.Message);
                }

                return 0;
            default:
                Console.Error.WriteLine(Usage);
                return 2;
        }
    }
}
