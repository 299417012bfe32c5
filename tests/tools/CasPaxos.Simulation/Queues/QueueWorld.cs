using CasPaxos.Orleans;
using CasPaxos.Orleans.Streaming;

namespace CasPaxos.Simulation.Queues;

/// <summary>The settings of a seed, and what all of its silos share.</summary>
internal sealed class QueueWorld
{
    public static readonly QueueName Name = new(new ProviderName("s", "p"), 0);

    private readonly List<Task> _watched = [];

    public QueueWorld(long seed)
    {
        Random = new SimulationRandom(seed);
        IsGentle = Random.Chance(0.25);
        BeginsEarliest = Random.Chance(0.25);
        HasStandby = Random.Chance(0.3);
        CombinesBatches = !IsGentle && Random.Chance(0.25);
        Faults = IsGentle ? 0 : Random.Pick([0, 0.01, 0.05]);
        Inactivity = TimeSpan.FromSeconds(IsGentle ? 1000 : Random.Pick([0.5, 2, 1000]));
        Options = new CasPaxosStreamOptions(
            CacheBytes: Random.Pick([12, 1000]),
            RetentionBytes: BeginsEarliest ? 100_000 : Random.Pick([0, 40, 100_000]),
            BacklogBytesMax: IsGentle ? 240 : 100_000);
    }

    public SimulationRandom Random { get; }

    /// <summary>True if only consumers break. The others must then see no refusal and no late repeat.</summary>
    public bool IsGentle { get; }

    /// <summary>True if an agent has made no cursor for a handshake. That holds all streams for a minute.</summary>
    public bool HasUnusedHandshake { get; set; }

    public bool BeginsEarliest { get; }

    /// <summary>True if a second cluster starts beside the first.</summary>
    public bool HasStandby { get; }

    public bool CombinesBatches { get; }

    /// <summary>The share of the calls that fail or are late.</summary>
    public double Faults { get; set; }

    public TimeSpan Inactivity { get; }

    public CasPaxosStreamOptions Options { get; }

    public List<ModelConsumer> Consumers { get; } = [];

    /// <summary>An exception that nothing has caught.</summary>
    public Exception? Failure => _watched.Find(static work => work.IsFaulted)?.Exception?.InnerException;

    public List<ModelConsumer> SubscribersOf(StreamId stream) =>
        Consumers.FindAll(consumer => consumer.Stream == stream && consumer.IsSubscribed);

    public void Watch(Task work)
    {
        if (!work.IsCompletedSuccessfully)
        {
            _watched.Add(work);
        }
    }

    public Task PauseAsync(TimeProvider time, double secondsMax) =>
        Task.Delay(TimeSpan.FromMilliseconds(1 + Random.NextInt64((long)(secondsMax * 1000))), time);
}
