using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>
/// Compares the same grains on three nodes and on Orleans' own ADO.NET storage with one PostgreSQL server. Both have
/// three silos with the default settings, and write durably.
/// </summary>
internal static class GrainsBench
{
    private const int Callers = 64;

    /// <summary>So many grains take turns to wake, so that each has long been deactivated when it is called.</summary>
    private const int Sleepers = 5000;

    private static long _calls;

    private static readonly (string Name, Func<GrainSubject, Random, Task> Run)[] Activations =
    [
        ("activate, write, deactivate", (grains, random) =>
            grains.Get<IStockGrain>(-Next()).WriteAndLeaveAsync(Operations.Value(random))),
        ("activate, read, deactivate", (grains, _) => Sleeper(grains, Next()).LeaveAsync()),
        ("activate without a state", (grains, _) => grains.Get<IPlainGrain>(Next()).LeaveAsync()),
    ];

    public static async Task RunAsync(int[] concurrencies, TimeSpan duration, Report report)
    {
        await using var server = await PostgresServer.StartAsync();
        await using var ours = await GrainSubject.StartOnNodesAsync();
        await using var theirs = await GrainSubject.StartAsync(
            "ADO.NET storage",
            StorageKind.Stock,
            [await GrainSilo.CreateTablesAsync(server.ConnectionString())],
            silos: 3,
            server);
        ISubject[] both = [ours, theirs];
        await Task.WhenAll(PutToSleepAsync(ours), PutToSleepAsync(theirs));
        await Turns.WarmUpAsync(both, [Turns.WriteAsync, .. Activations.Select(load => OnGrains(load.Run))]);

        foreach (var concurrency in concurrencies.OrderDescending())
        {
            await MeasureAsync("write", concurrency, Turns.WriteAsync);
        }

        foreach (var (name, run) in Activations)
        {
            await MeasureAsync(name, Callers, OnGrains(run));
        }

        async Task MeasureAsync(string op, int concurrency, Func<ISubject, Random, Task> run)
        {
            var measured = await Turns.MeasureAsync(both, concurrency, duration, run);
            report.Add(op, concurrency, ours.Name, measured[ours], (theirs.Name, measured[theirs]));
        }
    }

    private static Task PutToSleepAsync(GrainSubject grains) => Parallel.ForAsync(
        0,
        Sleepers,
        new ParallelOptions { MaxDegreeOfParallelism = Callers },
        async (number, _) => await Sleeper(grains, number).WriteAndLeaveAsync(Operations.Value(Random.Shared)));

    private static IStockGrain Sleeper(GrainSubject grains, long number) =>
        grains.Get<IStockGrain>(Operations.Keys + (number % Sleepers));

    private static long Next() => Interlocked.Increment(ref _calls);

    private static Func<ISubject, Random, Task> OnGrains(Func<GrainSubject, Random, Task> run) =>
        (subject, random) => run((GrainSubject)subject, random);
}

/// <summary>A grain without a state.</summary>
[Alias("bench.IPlainGrain")]
public interface IPlainGrain : IGrainWithIntegerKey
{
    /// <summary>Ends the activation.</summary>
    [Alias("Leave")]
    Task LeaveAsync();
}

internal sealed class PlainGrain : Grain, IPlainGrain
{
    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}
