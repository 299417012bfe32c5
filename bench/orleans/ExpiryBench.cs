using System.CommandLine;
using System.Diagnostics;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Erasing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace CasPaxos.Bench;

/// <summary>Lets half of many states expire on three nodes in this process, while users work on the others.</summary>
internal sealed class ExpiryBench(IGrainStorage[] storages, RegisterClient registers, LocalNodes nodes, int states)
{
    private const int UsedStates = 1000;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan DefaultPatience = Sweeper.PatienceFor(new CasPaxosOptions().EraseInterval);

    public static Command CreateCommand()
    {
        var states = new Option<int>("--states") { DefaultValueFactory = _ => 1_000_000 };
        var age = new Option<int>("--age")
        {
            Description = "The seconds after which half of them expire. One sweep must take less.",
            DefaultValueFactory = _ => 300,
        };
        var onlySweep = new Option<bool>("--sweep")
        {
            Description = "Measures instead the CPU time of a sweep that finds nothing due.",
        };
        var command = new Command(
            "expiry",
            "Measures the time until half of the states have expired, the latency of users meanwhile, and whether " +
            "new states reuse the room.")
        {
            states, age, onlySweep,
        };
        command.SetAction(async parsed =>
        {
            if (!FullCompilation.IsOn)
            {
                return await FullCompilation.RunAgainAsync();
            }

            var count = Math.Max(2 * UsedStates, parsed.GetValue(states));
            var after = TimeSpan.FromSeconds(parsed.GetValue(age));
            await (parsed.GetValue(onlySweep)
                ? RunAsync(count, after, static bench => bench.MeasureSweepAsync())
                : CompareAsync(count, after));
            return 0;
        });
        return command;
    }

    private static async Task CompareAsync(int states, TimeSpan age)
    {
        var ours = 0.0;
        await RunAsync(states, age, async bench => ours = await bench.MeasureAsync(age));
        var peer = await DeleteInPostgresAsync(states);
        Console.WriteLine($"One DELETE in PostgreSQL takes {peer:N1} s. Expiry takes {ours / peer:N0} times that.");
    }

    private static async Task RunAsync(int states, TimeSpan age, Func<ExpiryBench, Task> measure)
    {
        await using var nodes = new LocalNodes(silo => silo
            .Configure<CasPaxosOptions>(static options => options.EraseInterval = TimeSpan.Zero)
            .AddCasPaxosGrainStorageAsDefault(options =>
            {
                (options.ExpireAfter, options.DeleteStateOnClear) = (TimeSpan.FromDays(30), true);
                options.ExpiryRules.Add(new() { GrainType = "basket", ExpireAfter = age });
            }));
        await nodes.StartAsync();
        using var cluster = await TestNodes.OpenAsync(nodes.Addresses);
        await measure(new ExpiryBench(
            [.. nodes.Hosts.Select(static host => host.Services.GetRequiredKeyedService<IGrainStorage>("Default"))],
            new RegisterClient(cluster.Configuration, cluster.Acceptors),
            nodes,
            states));
    }

    /// <summary>Removes the same states from one server without users, as a team would do by a nightly job.</summary>
    /// <returns>The seconds that this takes.</returns>
    private static async Task<double> DeleteInPostgresAsync(int states)
    {
        await using var server = await PostgresServer.StartAsync();
        await server.ExecuteAsync("CREATE TABLE states (key text PRIMARY KEY, modified timestamptz, value bytea)");
        await server.ExecuteAsync(
            "INSERT INTO states SELECT 'grains/default/' || n, now() - n % 2 * interval '2 days', " +
            $"decode(repeat('00', {Operations.ValueBytes}), 'hex') FROM generate_series(1, {states}) AS n");
        var (seconds, _) = await TimeAsync(
            () => server.ExecuteAsync("DELETE FROM states WHERE modified < now() - interval '1 day'"));
        return seconds;
    }

    private static async Task<(double Seconds, double Cpu)> TimeAsync(Func<Task> work)
    {
        var (began, before) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
        await work();
        return (Stopwatch.GetElapsedTime(began).TotalSeconds, (Environment.CpuUsage.TotalTime - before).TotalSeconds);
    }

    /// <summary>Stores the states while expiry rests, so that all have the same stamp.</summary>
    private async Task<ExpiryRecord> PrepareAsync()
    {
        await WaitAsync(static record => record.Agreed.Count == 3);
        var start = await SetPauseAsync(ExpiryPause.Operator);
        await Task.WhenAll(FillAsync("basket"), FillAsync("profile"));
        return start;
    }

    private async Task MeasureSweepAsync()
    {
        await PrepareAsync();
        await Task.Delay(2 * Window); // The nodes compare their journals, and move their recent rows.
        var idle = await TimeAsync(() => Task.Delay(Window));
        await SetPauseAsync(ExpiryPause.None);
        var sweep = await TimeAsync(() => WaitAsync(record => record.LastSweep?.Expiring >= states / 2 * 2));
        var cpu = sweep.Cpu - (sweep.Seconds * idle.Cpu / idle.Seconds);
        var swept = (await ExpiryRecords.ReadAsync(registers, default)).Storages[0];
        var interval = (swept.Swept.Max(static scope => scope.Next) - swept.Now) / 1000.0;
        Console.WriteLine(
            $"A sweep of {states:N0} states with nothing due takes {sweep.Seconds:N1} s, and {cpu:N1} s of CPU " +
            $"time on all nodes. The half with the long age is swept again after {interval:N0} s. Both halves at " +
            $"that interval take {cpu / interval:P2} of a core.");
    }

    /// <returns>The seconds until the states were gone.</returns>
    private async Task<double> MeasureAsync(TimeSpan age)
    {
        var (start, filled) = (await PrepareAsync(), nodes.FileBytes);
        await UseAsync(Task.Delay(Window)); // Compiles the code.
        var before = await UseAsync(Task.Delay(2 * Window));
        await SetPauseAsync(ExpiryPause.None);
        await WaitAsync(record => record.LastSweep?.Expiring >= states / 2 * 2);

        var mark = ExpiryRules.MarkOf(start.Settings, start.Settings.Find("basket", "")!, start.Now);
        var due = ExpiryRules.FindFate(mark, start.Settings, start.Settings.Find("basket", ""), start.Now)!.Value.Due;
        await WaitAsync(record => record.Now >= Math.Max(due, record.NextSweep));
        long[] during = [];
        var (seconds, _) = await TimeAsync(
            async () => during = await UseAsync(WaitAsync(record => record.LastSweep?.Expiring <= states / 2)));
        SteadyUsers.PrintHeader();
        var usual = SteadyUsers.Print("before", 0, before);
        var p99 = SteadyUsers.Print("expiry", states / 2 / seconds, during);
        Console.WriteLine($"{states / 2:N0} states are gone after {seconds:N0} s. The p99 is {p99 / usual:N2} times.");

        await SetPauseAsync(ExpiryPause.Operator); // With such a short age, it would sweep all the time.
        var (erasing, _) = await TimeAsync(async () => during = await UseAsync(EraseAsync(DefaultPatience)));
        p99 = SteadyUsers.Print("erasing", states / 2 / erasing, during);
        Console.WriteLine($"Their tombstones are gone after {erasing:N0} s. The p99 is {p99 / usual:N2} times.");

        await FillAsync("order");
        Console.WriteLine(
            $"A node's file had {filled:N0} bytes, and has {nodes.FileBytes:N0} after as many new states.");
        await MeasureHurryAsync();
        return seconds;
    }

    /// <summary>A sweep that has used up its patience no longer yields. Its rate limits the deletions.</summary>
    private async Task MeasureHurryAsync()
    {
        var (deleting, _) = await TimeAsync(() => ForEachAsync("order", static async (storage, grain) =>
        {
            var state = new GrainState<List<byte[]>>();
            await storage.ReadStateAsync("state", grain, state);
            await storage.ClearStateAsync("state", grain, state);
        }));
        var (erasing, _) = await TimeAsync(() => EraseAsync(patience: TimeSpan.Zero));
        Console.WriteLine(
            $"At full speed, {states / 2 / deleting:N0} states are cleared in a second, and " +
            $"{states / 2 / erasing:N0} are erased.");
    }

    /// <summary>Does the sweep that a silo would do an hour later.</summary>
    private async Task EraseAsync(TimeSpan patience)
    {
        var counts = await registers.Sweeper.EraseDeletedAsync("", TimeSpan.Zero, patience, isOwn: null, default);
        if (counts.Erased < 0.99 * states / 2) // An erasure that meets a conflict waits for the next sweep.
        {
            throw new InvalidOperationException($"The sweep has left many of {states / 2:N0} tombstones: {counts}.");
        }
    }

    private Task FillAsync(string type) => ForEachAsync(type, static (storage, grain) =>
        storage.WriteStateAsync("state", grain, new GrainState<List<byte[]>>([Operations.Value(Random.Shared)])));

    private Task ForEachAsync(string type, Func<IGrainStorage, GrainId, Task> work) => Parallel.ForAsync(
        0,
        states / 2,
        new ParallelOptions { MaxDegreeOfParallelism = 256 },
        async (number, _) => await work(storages[number % 3], GrainId.Create(type, $"{number:00000000}")));

    /// <summary>Each user reads a state and writes it. As with a grain, the users of a state take turns.</summary>
    private Task<long[]> UseAsync(Task meanwhile)
    {
        var last = Enumerable.Repeat(Task.CompletedTask, UsedStates).ToArray();
        return SteadyUsers.RepeatAsync(meanwhile, SteadyUsers.Rate / 2, user =>
        {
            var place = user % UsedStates;
            return last[place] = UseOneAsync(place * (states / 2 / UsedStates), after: last[place]);
        });
    }

    private async Task UseOneAsync(int number, Task after)
    {
        await after;
        var (grain, state) = (GrainId.Create("profile", $"{number:00000000}"), new GrainState<List<byte[]>>());
        await storages[number % 3].ReadStateAsync("state", grain, state);
        await storages[number % 3].WriteStateAsync("state", grain, state);
    }

    private async Task WaitAsync(Func<ExpiryRecord, bool> holds)
    {
        while (!(await ExpiryRecords.ReadAsync(registers, default)).Storages.Any(holds))
        {
            await Task.Delay(250);
        }
    }

    private async Task<ExpiryRecord> SetPauseAsync(ExpiryPause pause) => (await ExpiryRecords.In(registers).UpdateAsync(
        all => all!.With(all.Storages[0] with { Pause = pause, NextSweep = 0 }), default))!.Storages[0];
}
