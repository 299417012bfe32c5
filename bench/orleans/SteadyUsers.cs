using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Load;

namespace CasPaxos.Bench;

/// <summary>The users of a large cluster, who go on while an operator works on it.</summary>
internal sealed class SteadyUsers(IRegisterClient users, int registers)
{
    /// <summary>Their operations in a second.</summary>
    public const int Rate = 500;

    private int _failed;

    public int Failed => _failed;

    /// <summary>Makes a value.</summary>
    public Func<byte[]> NewValue { get; init; } = static () => Operations.Value(Random.Shared);

    /// <summary>How many of the registers the users work on.</summary>
    public int Keys { get; init; } = Operations.Keys;

    public static void PrintHeader() =>
        Console.WriteLine($"{"",-14} {"registers/s",11} {"operations",10} {"median ms",10} {"p99 ms",8}");

    /// <returns>The p99.</returns>
    public static double Print(string when, double rate, long[] latencies)
    {
        Array.Sort(latencies);
        var (median, p99) = (LoadMeter.Percentile(latencies, 0.5), LoadMeter.Percentile(latencies, 0.99));
        Console.WriteLine($"{when,-14} {rate,11:N0} {latencies.Length,10:N0} {median,10:N1} {p99,8:N1}");
        return p99;
    }

    public async Task FillAsync(SiloProcessCluster silos)
    {
        using var cluster = await TestNodes.OpenAsync(silos.Nodes);
        await FillAsync(cluster.Configuration, cluster.Acceptors);
    }

    public async Task FillAsync(Configuration configuration, IReadOnlyList<IAcceptor> acceptors)
    {
        var client = new RegisterClient(configuration, acceptors, options: new()
        {
            ProposersMax = 2000,
            Timeout = TimeSpan.FromMinutes(1),
        });
        await Parallel.ForAsync(0, registers, new ParallelOptions { MaxDegreeOfParallelism = 512 }, async (key, stop) =>
            await Operations.AppliedAsync(client.PutAsync(KeyOf(key), NewValue(), stop)));
    }

    /// <summary>Starts operations at fixed times until a task ends, however long earlier ones take.</summary>
    /// <param name="meanwhile">The task.</param>
    /// <param name="rate">The operations in a second.</param>
    /// <param name="operate">Does the operation with a number.</param>
    /// <returns>Their latencies, in nanoseconds.</returns>
    public static async Task<long[]> RepeatAsync(Task meanwhile, int rate, Func<int, Task> operate)
    {
        var operations = new List<Task<long>>();
        await Task.Factory.StartNew(
            () =>
            {
                for (var due = LoadMeter.Now(); !meanwhile.IsCompleted; Thread.Sleep(1))
                {
                    for (; due <= LoadMeter.Now(); due += 1_000_000_000 / rate)
                    {
                        operations.Add(TimeAsync(operate(operations.Count), due));
                    }
                }
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
        await meanwhile;
        return await Task.WhenAll(operations);

        static async Task<long> TimeAsync(Task operation, long due)
        {
            await operation;
            return LoadMeter.Now() - due;
        }
    }

    /// <summary>Reads and writes in turns until a task ends; see <see cref="RepeatAsync"/>.</summary>
    public Task<long[]> UseAsync(Task meanwhile, int rate = Rate) =>
        RepeatAsync(meanwhile, rate, number => OperateAsync(writes: number % 2 == 0));

    private async Task OperateAsync(bool writes)
    {
        var key = KeyOf(Random.Shared.Next(Keys) * (registers / Keys));
        var outcome = await (writes ? users.PutAsync(key, NewValue()) : users.GetAsync(key));
        Interlocked.Add(ref _failed, outcome is Outcome.Applied { Current.Exists: true } ? 0 : 1);
    }

    private static RegisterKey KeyOf(int number) => new($"key/{number:00000000}");
}
