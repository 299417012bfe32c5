using System.Diagnostics;
using System.Runtime.CompilerServices;
using CasPaxos.Registers;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Bench;

/// <summary>Work that all replicas do beside their users.</summary>
internal enum Upkeep
{
    /// <summary>A backup at the default rate, during which many states have changed.</summary>
    Backup,

    /// <summary>The older half of the states has expired, and has left whole pages free.</summary>
    Vacuum,

    /// <summary>A random half has expired, and has left gaps in the pages.</summary>
    Packing,
}

/// <summary>Lets users read and write random states at a fixed rate, without and with some work.</summary>
internal sealed class UpkeepRun(Upkeep work, int states, int slowness)
{
    /// <summary>One of so many states changes after the snapshot, as if the backup had been running for long.</summary>
    private const int ChangesOneIn = 20;

    private readonly List<string> _failures = [];
    private ColdCluster _cluster = null!;
    private int[] _live = [.. Enumerable.Range(0, states)];
    private long _cacheBytes;
    private RegisterKey? _after;
    private long _exported;

    public required int Rate { get; init; }

    public required TimeSpan Window { get; init; }

    public required int Runs { get; init; }

    /// <returns>False if a call has failed.</returns>
    public async Task<bool> RunAsync(string[] folders)
    {
        await using (_cluster = await ColdCluster.OpenAsync(folders))
        {
            _cacheBytes = _cluster.FileBytes / 10;
            await ExpireAsync();
        }

        await using (_cluster = await ColdCluster.OpenAsync(folders))
        {
            // A store shrinks only at the second look that finds its room unused.
            await Task.WhenAll(_cluster.Stores.Select(static store => store.Shrinker.LookAsync()));
            await (work == Upkeep.Backup ? BackUpAsync() : ShrinkAsync());
            SetDisks(isOn: false);
        }

        _failures.ForEach(Console.Error.WriteLine);
        return _failures.Count == 0;
    }

    private void SetDisks(bool isOn) => CloudDisk.SetOwn(_cacheBytes, isOn ? slowness : 0);

    /// <summary>Turns the model on, and lets the caches and the stores adapt to it.</summary>
    private async Task CoolAsync()
    {
        GC.Collect();
        SetDisks(isOn: true);
        await UseAsync();
    }

    private async Task ExpireAsync()
    {
        if (work != Upkeep.Backup)
        {
            var random = new Random(1);
            var expires = _live.ToLookup(number => work == Upkeep.Vacuum ? number < states / 2 : random.Next(2) == 0);
            _live = [.. expires[false]];
            await _cluster.EraseAsync(expires[true]);
        }
    }

    private async Task ShrinkAsync()
    {
        await CoolAsync();
        await CompareAsync(
            $"{work}", stop => Task.WhenAll(_cluster.Stores.Select(store => store.Shrinker.LookAsync(stop))));
    }

    /// <summary>A backup takes many minutes, so it runs at full speed up to each stage that is measured.</summary>
    private async Task BackUpAsync()
    {
        await using var cut = await Cut.TakeAsync(_cluster.Client, default);
        await _cluster.ChangeAsync(Random.Shared.GetItems(_live, states / ChangesOneIn));
        await CoolAsync();
        await HurryAsync(cut, () => _cluster.Stores.Any(static store => store.Spooler.IsInUse));
        await CompareAsync("Backup, filling its scratch files", stop => ExportAsync(cut, stop));
        SetDisks(isOn: false);
        await HurryAsync(cut, () => _cluster.Stores.All(static one => one.Spooler.IsReady || !one.Spooler.IsInUse));
        await CoolAsync();
        await CompareAsync("Backup, reading them", stop => ExportAsync(cut, stop));
    }

    private async Task HurryAsync(Cut cut, Func<bool> hasArrived)
    {
        while (!hasArrived())
        {
            _after = (await cut.ReadAsync(_after, limit: 300, default)).Next
                ?? throw new InvalidOperationException("The backup has ended early. Raise --states.");
        }
    }

    private async Task CompareAsync(string title, Func<CancellationToken, Task> job)
    {
        var (before, usual, busy) = (await FindProgressAsync(), new List<Period>(), new List<Period>());
        while (busy.Count < Runs)
        {
            usual.Add(await UseAsync());
            busy.Add(await UseBesideAsync(job));
        }

        Print(title, usual, busy, await FindProgressAsync() - before, work == Upkeep.Vacuum ? "kB" : "states");
    }

    /// <summary>The exported states, the kilobytes that a file has lost, or the ids that packed rows took.</summary>
    private async Task<double> FindProgressAsync() =>
        (await Task.WhenAll(_cluster.Stores.Select(store => store.ReadAsync(session => work switch
        {
            Upkeep.Backup => _exported,
            Upkeep.Vacuum => -session.Connection.BytesOf("page_count") / 1000,
            _ => session.Registers.Large.FindIds().Last,
        })))).Average();

    private async Task ExportAsync(Cut cut, CancellationToken stop)
    {
        var pace = new Pace(TimeProvider.System, Backup.RateDefault) { HasDefaultRate = true };
        pace.ShareDisksOf(_cluster.Client);
        await foreach (var lines in Exporter.ReadAsync(_cluster.Client, cut, _after, pace, stop))
        {
            _after = lines is [.., var last] ? new RegisterKey(last.Key!) : _after;
            _exported += lines.Count;
            await pace.AddAsync(lines.Count, (long)lines.Count * ColdCluster.ValueBytes, stop);
        }
    }

    private async Task<Period> UseAsync()
    {
        var (users, calls) = (new Period(new(), new()), 0);
        await users.All.RunAtRateAsync(Rate, Window, async () =>
        {
            var key = ColdCluster.KeyOf(_live[Random.Shared.Next(_live.Length)]);
            var (began, wasCalm) = (Stopwatch.GetTimestamp(), IsCalm());
            await Operations.AppliedAsync(calls++ % 2 == 0
                ? _cluster.Client.GetAsync(key)
                : _cluster.Client.PutAsync(key, new byte[ColdCluster.ValueBytes]));
            if (wasCalm && IsCalm())
            {
                users.Calm.Record(Stopwatch.GetElapsedTime(began));
            }
        });
        return users;

        bool IsCalm() => !_cluster.Stores.Any(static store => LogOf(store).IsShortening);

        [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_log")]
        static extern ref StoreLog LogOf(Store store);
    }

    private async Task<Period> UseBesideAsync(Func<CancellationToken, Task> job)
    {
        using var end = new CancellationTokenSource();
        var working = Task.Run(() => job(end.Token));
        var users = await UseAsync();
        if (working.IsCompletedSuccessfully)
        {
            throw new InvalidOperationException("The work has ended early. Raise --states, or lower --seconds.");
        }

        await end.CancelAsync();
        try
        {
            await working;
        }
        catch (OperationCanceledException)
        {
            // The next run goes on with it.
        }

        return users;
    }

    private void Print(string title, List<Period> usual, List<Period> busy, double progress, string unit)
    {
        var (median, last) = (Runs / 2, Runs - 1);
        var (all, calm) = (Select(static one => one.All), Select(static one => one.Calm));
        _failures.AddRange(usual.Concat(busy).Select(static one => one.All.Failure).OfType<string>());
        Console.WriteLine(
            $"| {title} | {Both(all, 50, median)} | {Compare(all)} | {Compare(calm)} | {Both(all, 99, last)} | " +
            $"{Both(all, 100, last)} | {progress / (Runs * Window.TotalSeconds):N0} {unit} |");

        List<Measurement>[] Select(Converter<Period, Measurement> part) =>
            [usual.ConvertAll(part), busy.ConvertAll(part)];

        string Compare(List<Measurement>[] sides) =>
            $"{Both(sides, 99, median)} | {Find(sides[1], 99, median) / Find(sides[0], 99, median):N2}";

        static string Both(List<Measurement>[] sides, int percentile, int rank) =>
            string.Join("; ", sides.Select(runs => $"{Find(runs, percentile, rank):N0}"));

        static double? Find(List<Measurement> runs, int percentile, int rank) =>
            runs.Select(one => one.Latency(percentile)).Order().ElementAt(rank);
    }

    /// <param name="All">All calls of a period.</param>
    /// <param name="Calm">Those that met no checkpoint. Checkpoints hide smaller delays from the p99.</param>
    private sealed record Period(Measurement All, Measurement Calm);
}
