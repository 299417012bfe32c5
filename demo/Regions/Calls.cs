using System.Collections.Concurrent;
using System.Diagnostics;

namespace CasPaxos.Demo;

/// <summary>Makes calls, and records how long they take, and how many fail.</summary>
/// <param name="callAsync">Gets the number of the call.</param>
internal sealed class Calls(Func<int, Task> callAsync)
{
    private readonly ConcurrentQueue<double> _milliseconds = new();
    private int _made;
    private int _failed;

    public int Failed => _failed;

    public double MedianMs => _failed == 0
        ? _milliseconds.Order().ElementAt(_milliseconds.Count / 2)
        : throw new InvalidOperationException($"Without any fault, {this}.");

    /// <summary>Makes one call after the other.</summary>
    public async Task<Calls> RepeatAsync(TimeSpan time)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < time;)
        {
            await CallAsync();
        }

        return this;
    }

    /// <summary>Makes calls at random times, like independent users. None waits for an earlier one.</summary>
    public async Task<Calls> ArriveAsync(double perSecond, Task until)
    {
        var (running, clock) = (new List<Task>(), Stopwatch.StartNew());
        for (var due = 0.0; !until.IsCompleted; due -= Math.Log(1 - Random.Shared.NextDouble()) / perSecond)
        {
            await Task.Delay(TimeSpan.FromSeconds(Math.Max(0, due - clock.Elapsed.TotalSeconds)));
            running.Add(CallAsync());
        }

        await Task.WhenAll(running);
        return this;
    }

    public override string ToString() =>
        $"{_failed} of {_made} calls failed, and the longest took {_milliseconds.Max():N0} ms";

    private async Task CallAsync()
    {
        var began = Stopwatch.GetTimestamp();
        try
        {
            await callAsync(Interlocked.Increment(ref _made));
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            Interlocked.Increment(ref _failed);
        }

        _milliseconds.Enqueue(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
    }
}
