using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Adds numbers to the states of grains, through all silos, and remembers the acknowledged ones.</summary>
internal sealed class WeatherLoad(WeatherSilos silos)
{
    private const int Grains = 24;

    private readonly ConcurrentBag<long> _acknowledged = [];
    private long _last;

    /// <summary>Lets an Orleans client write to a grain that is not part of this load.</summary>
    public static Task CallOtherGrainAsync(IGrainFactory grains, int grain) =>
        grains.GetGrain<IStateNumbersGrain>(Grains + grain).AddAsync(0);

    public Task RunAsync(CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, WeatherSilos.Count).Select(async silo =>
        {
            for (; !stop.IsCancellationRequested; await Task.Delay(300, CancellationToken.None))
            {
                await AddAsync(silo, grain: null);
            }
        }));

    /// <summary>Each of some silos must reach all grains in one go, soon.</summary>
    public async Task RequireUsefulAsync(int[] some)
    {
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(500))
        {
            var added = await Task.WhenAll(
                from silo in some from grain in Enumerable.Range(0, Grains) select AddAsync(silo, grain));
            if (!added.Contains(false))
            {
                return;
            }

            Expect.That(clock.Elapsed.TotalSeconds < 40, $"{added.Count(static done => !done)} calls still fail.");
        }
    }

    /// <summary>The silo's answer may already be starved, so only its eviction shows the success.</summary>
    public Task StarveAsync(int silo) => AskAsync(silo, request: "", path: "starve");

    /// <summary>Reads each grain twice. The first read deactivates it, so the second one has what is stored.</summary>
    public async Task<string> CheckAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, Grains).Select(ReadAsync));
        var stored = (await Task.WhenAll(Enumerable.Range(0, Grains).Select(ReadAsync))).SelectMany(static all => all);
        var lost = _acknowledged.Except(stored).Order().ToList();
        Expect.That(!_acknowledged.IsEmpty, "No write was acknowledged.");
        Expect.That(lost.Count == 0, $"{lost.Count} acknowledged numbers are lost: {string.Join(' ', lost.Take(20))}");
        return $"{_acknowledged.Count} of {_last} writes were acknowledged, and none of them is lost.";
    }

    /// <summary>Without a grain, the number chooses one.</summary>
    private async Task<bool> AddAsync(int silo, int? grain)
    {
        var number = Interlocked.Increment(ref _last);
        if (await AskAsync(silo, $"add {grain ?? number % Grains} {number}") is null)
        {
            return false;
        }

        _acknowledged.Add(number);
        return true;
    }

    private async Task<IEnumerable<long>> ReadAsync(int grain)
    {
        for (var tries = 0; ; tries++, await Task.Delay(1000))
        {
            Expect.That(tries < 60, $"Grain {grain} has not recovered.");
            if (await AskAsync(grain % WeatherSilos.Count, $"read {grain}") is { } numbers)
            {
                return numbers.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Features.Parse);
            }
        }
    }

    /// <summary>Returns null if the silo fails or is silent.</summary>
    private async Task<string?> AskAsync(int silo, string request, string path = Features.States) =>
        (await silos[silo].AskAsync(path, request, seconds: 5)).Answer;
}
