using System.CommandLine;
using System.Diagnostics;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Bench;

/// <summary>Grows one cluster team by team, and measures its busiest node at each size.</summary>
internal sealed class TeamsBench(GrowingCluster cluster, int registers, int[] rates, TimeSpan duration)
{
    private const int Grains = 4000;
    private const int Orders = 5;
    private const int ValueBytes = 1024;
    private const int RowsPerSecond = 200;
    private const int Writers = 128;
    private const string Idle = "% of a core, idle";

    private readonly Dictionary<string, double> _atThree = [];

    public static Command CreateCommand()
    {
        var nodes = new Option<int>("--nodes") { Description = "The last size.", DefaultValueFactory = _ => 12 };
        var registers = new Option<int>("--registers")
        {
            Description = "Registers of 1 KiB, which are stored first.",
            DefaultValueFactory = _ => 100_000,
        };
        var rates = new Option<int[]>("--rates")
        {
            Description = "Grain writes a second in the whole cluster, for the CPU time.",
            DefaultValueFactory = _ => [150, 600],
            AllowMultipleArgumentsPerToken = true,
        };
        var seconds =
            new Option<int>("--seconds") { Description = "Time of each load.", DefaultValueFactory = _ => 12 };
        var anywhere = new Option<bool>("--anywhere") { Description = "Leaves PlaceGrainsNearState off." };
        var command = new Command("teams", "Grows a cluster from 3 nodes, and measures the busiest. Needs root.")
        {
            nodes, registers, rates, seconds, anywhere,
        };
        command.SetAction(async parsed =>
        {
            if (!FullCompilation.IsOn)
            {
                return await FullCompilation.RunAgainAsync();
            }

            await using var network = await SiloNetwork.CreateAsync(parsed.GetValue(nodes));
            await using var cluster = new GrowingCluster(network, placesNear: !parsed.GetValue(anywhere));
            var duration = TimeSpan.FromSeconds(parsed.GetValue(seconds));
            await new TeamsBench(cluster, parsed.GetValue(registers), parsed.GetValue(rates)!, duration)
                .RunAsync(parsed.GetValue(nodes));
            return 0;
        });
        return command;
    }

    private static Task WriteAsync(IGrainFactory grains, int number) =>
        grains.GetGrain<ICustomerGrain>($"{number}").EditAsync(Orders, leaves: false);

    /// <returns>The time of the slowest write, from when it was due.</returns>
    private static async Task<TimeSpan> WriteSteadilyAsync(IGrainFactory grains, int rate, Task until)
    {
        var nanoseconds = await SteadyUsers.RepeatAsync(until, rate, number => WriteAsync(grains, number % Grains));
        return TimeSpan.FromMicroseconds(nanoseconds.DefaultIfEmpty().Max() / 1000);
    }

    private async Task RunAsync(int most)
    {
        await cluster.StartAsync(3);
        using (var opened = await TestNodes.OpenAsync(cluster.Home))
        {
            await new SteadyUsers(null!, registers) { NewValue = NewValue }
                .FillAsync(opened.Configuration, opened.Acceptors);
        }

        for (var nodes = 3; nodes <= most; nodes += 3)
        {
            Console.WriteLine($"{nodes} nodes");
            await cluster.StartAsync(nodes);
            using var client = await Clients.ConnectAsync("default", cluster.Gateways);
            var grains = client.Services.GetRequiredService<IGrainFactory>();
            await (nodes > 3 ? GrowAsync(grains, nodes) : Task.CompletedTask);

            // The placement applies when a grain is activated.
            await grains.GetGrain<IManagementGrain>(0).ForceActivationCollection(TimeSpan.Zero);
            var atOnce = new ParallelOptions { MaxDegreeOfParallelism = Writers };
            await Parallel.ForAsync(0, 2 * Grains, atOnce, async (one, _) => await WriteAsync(grains, one % Grains));
            await MeasureStoresAsync();
            await MeasureCpuAsync(grains);
            Print("writes/s with limited stores", await cluster.LimitAsync(RowsPerSecond, () => SaturateAsync(grains)));
        }

        Console.Error.Write(cluster.ReadLogs().Replace($"{ApplicationSilo.Started}\n", "", StringComparison.Ordinal));
    }

    private static async Task<long> CountAsync(GrpcAcceptor store, Configuration configuration)
    {
        var (rows, request) = (0L, new ScanRequest(configuration.Epoch, "", After: null, Limit: 10_000));
        while (await store.ScanAsync(request, default) is var page)
        {
            rows += page.Rows.Count;
            if (page.Complete)
            {
                break;
            }

            request = request with { After = page.Rows[^1].Key };
        }

        return rows;
    }

    private static byte[] NewValue() => System.Security.Cryptography.RandomNumberGenerator.GetBytes(ValueBytes);

    private async Task GrowAsync(IGrainFactory grains, int nodes)
    {
        await WriteSteadilyAsync(grains, rate: 100, Task.Delay(duration / 2)); // The new silos compile their code.
        var (before, clock) = (cluster.ReadUse(), Stopwatch.StartNew());
        var slowest = await WriteSteadilyAsync(grains, rate: 100, cluster.GrowAsync());
        var (seconds, after) = (clock.Elapsed.TotalSeconds, cluster.ReadUse());
        var received = after.Zip(before, static (now, then) => now.ReceivedBytes - then.ReceivedBytes).TakeLast(3);
        var share = (double)registers * ValueBytes * 3 / nodes;
        Console.WriteLine($"  growing took {seconds:N0} s, and the slowest write {slowest.TotalMilliseconds:N0} ms");
        Console.WriteLine($"  a new node received {received.Max() / share:N2} times the values of its share");
    }

    private async Task MeasureStoresAsync()
    {
        // Files give their room back in small steps, and grow at first while they close their gaps.
        using var opened = await TestNodes.OpenAsync(cluster.Home);
        await Task.Delay(duration);
        IReadOnlyList<SlotStatus> stores = await opened.StatusAsync();
        for (var bytes = 0L; Math.Abs(stores.Sum(static store => store.Store!.FileBytes) - bytes) > 1 << 20;)
        {
            bytes = stores.Sum(static store => store.Store!.FileBytes);
            await Task.Delay(TimeSpan.FromSeconds(20));
            stores = await opened.StatusAsync();
        }

        Print("rows", (await Task.WhenAll(opened.Acceptors.Select(one => CountAsync(one, opened.Configuration))))
            .Max());
        Print("MiB in the file", stores.Max(static store => store.Store!.FileBytes) / 1048576.0);
    }

    private async Task MeasureCpuAsync(IGrainFactory grains)
    {
        // Work that follows a growth, such as a verification, is no idle time. So wait until it has ended.
        var idle = await MeasureCoresAsync(() => Task.Delay(duration / 2));
        var usual = _atThree.GetValueOrDefault(Idle, 3) / 100;
        for (var clock = Stopwatch.StartNew(); idle.Max() > 2 * usual && clock.Elapsed < TimeSpan.FromMinutes(3);)
        {
            idle = await MeasureCoresAsync(() => Task.Delay(duration / 2));
        }

        Print(Idle, 100 * idle.Max());
        foreach (var rate in rates)
        {
            var busy = await MeasureCoresAsync(() => WriteSteadilyAsync(grains, rate, Task.Delay(duration)));
            Print($"% of a core at {rate} writes/s, less idle", 100 * busy.Zip(idle, (all, less) => all - less).Max());
            Print($"% of a core at {rate} writes/s, all nodes", 100 * busy.Sum());
        }
    }

    private async Task<double[]> MeasureCoresAsync(Func<Task> load)
    {
        var (before, clock) = (cluster.ReadUse(), Stopwatch.StartNew());
        await load();
        var seconds = clock.Elapsed.TotalSeconds;
        return [.. cluster.ReadUse().Zip(before, (now, then) => (now.CpuSeconds - then.CpuSeconds) / seconds)];
    }

    private async Task<double> SaturateAsync(IGrainFactory grains)
    {
        var (clock, begun, done) = (Stopwatch.StartNew(), 0, 0);
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(async _ =>
        {
            while (clock.Elapsed < duration)
            {
                await WriteAsync(grains, Interlocked.Increment(ref begun) % Grains);
                Interlocked.Increment(ref done);
            }
        }));
        return done / clock.Elapsed.TotalSeconds;
    }

    private void Print(string figure, double value)
    {
        _atThree.TryAdd(figure, value);
        Console.WriteLine($"  {figure,-42} {value,10:N1} {value / _atThree[figure],8:N2} times");
    }
}
