using System.Diagnostics;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Bench;

/// <summary>Publishes events on the stream with its key. Each begins with the time of this machine.</summary>
public interface IProducerGrain : IGrainWithStringKey
{
    /// <summary>Publishes each event when the one before it is acknowledged. Returns how many were.</summary>
    [ResponseTimeout("00:30:00")]
    Task<int> PublishInTurnAsync(TimeSpan duration);

    /// <summary>Publishes at fixed intervals, without waiting for acknowledgements. Returns how many got one.</summary>
    [ResponseTimeout("00:30:00")]
    Task<int> PublishSteadilyAsync(TimeSpan duration, TimeSpan interval);

    /// <summary>Publishes a number of events at once.</summary>
    [ResponseTimeout("00:05:00")]
    Task PublishAtOnceAsync(int count);

    /// <summary>Returns the managed memory of its silo after a full collection.</summary>
    Task<(string Silo, long Bytes)> MeasureHeapAsync();
}

/// <summary>Consumes the stream with its key.</summary>
public interface IConsumerGrain : IGrainWithStringKey
{
    Task<int> CountAsync();

    /// <summary>Returns the time of the last event and the latest latencies in milliseconds, and starts anew.</summary>
    Task<(long Last, double[] Latencies)> TakeAsync();
}

public sealed class ProducerGrain : Grain, IProducerGrain
{
    public const int EventBytes = 256;

    private IAsyncStream<byte[]> Stream => this.GetStreamProvider(StreamSilo.Provider)
        .GetStream<byte[]>(ConsumerGrain.Namespace, this.GetPrimaryKeyString());

    public async Task<int> PublishInTurnAsync(TimeSpan duration)
    {
        var (began, count) = (Stopwatch.GetTimestamp(), 0);
        while (Stopwatch.GetElapsedTime(began) < duration)
        {
            count += await TryPublishAsync();
        }

        return count;
    }

    public async Task<int> PublishSteadilyAsync(TimeSpan duration, TimeSpan interval)
    {
        var (began, sent) = (Stopwatch.GetTimestamp(), new List<Task<int>>());
        for (var due = interval * Random.Shared.NextDouble(); due < duration; due += interval)
        {
            await Task.Delay(TimeSpan.FromTicks(Math.Max(0, (due - Stopwatch.GetElapsedTime(began)).Ticks)));
            sent.Add(TryPublishAsync());
        }

        return (await Task.WhenAll(sent)).Sum();
    }

    public Task PublishAtOnceAsync(int count) => Task.WhenAll(Enumerable.Range(0, count).Select(_ => PublishAsync()));

    public Task<(string, long)> MeasureHeapAsync() =>
        Task.FromResult((RuntimeIdentity, GC.GetTotalMemory(forceFullCollection: true)));

    private Task PublishAsync()
    {
        var data = new byte[EventBytes];
        Random.Shared.NextBytes(data);
        BitConverter.TryWriteBytes(data, Stopwatch.GetTimestamp());
        return Stream.OnNextAsync(data);
    }

    private async Task<int> TryPublishAsync()
    {
        try
        {
            await PublishAsync();
            return 1;
        }
        catch (Exception)
        {
            await Task.Delay(20); // Memory streams refuse events while their queue is full.
            return 0;
        }
    }
}

[ImplicitStreamSubscription(Namespace)]
public sealed class ConsumerGrain : Grain, IConsumerGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "bench";

    private const int LatenciesMax = 2000;

    private readonly Queue<double> _latencies = [];
    private int _count;
    private long _last;

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<byte[]>().ResumeAsync((data, _) =>
        {
            (_count, _last) = (_count + 1, Stopwatch.GetTimestamp());
            _latencies.Enqueue(Stopwatch.GetElapsedTime(BitConverter.ToInt64(data), _last).TotalMilliseconds);
            if (_latencies.Count > LatenciesMax)
            {
                _latencies.Dequeue();
            }

            return Task.CompletedTask;
        });

    public Task<int> CountAsync() => Task.FromResult(_count);

    public Task<(long, double[])> TakeAsync()
    {
        var result = (_last, _latencies.ToArray());
        _latencies.Clear();
        _count = 0;
        return Task.FromResult(result);
    }
}
