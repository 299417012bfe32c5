using CasPaxos.Orleans.Streaming;

namespace CasPaxos.Simulation.Queues;

/// <summary>The checker of streams. It knows only what producers and consumers see, and the dead letters.</summary>
internal sealed class QueueJudge(EventQueue events, QueueWorld world)
{
    /// <summary>After this time, a delivery is part of the stored progress, unless something has failed.</summary>
    private const long Settled = 8 * TimeSpan.TicksPerSecond;

    private readonly List<(EventRecord Record, long Began, long Ended)> _acknowledged = [];
    private readonly Dictionary<(ModelConsumer, int Id, int Place), long> _received = [];
    private readonly List<(long Backup, long Import)> _undone = [];

    public string? Violation { get; private set; }

    public long Acknowledged => _acknowledged.Count;

    public long Deliveries { get; private set; }

    /// <summary>The time from which each consumer is owed the events that are published.</summary>
    public Dictionary<ModelConsumer, long> OwedFrom { get; } = [];

    /// <summary>Consumers that have subscribed from the earliest event. A move begins that again.</summary>
    public HashSet<ModelConsumer> Replaying { get; } = [];

    /// <summary>The only cluster that may deliver now; null for any.</summary>
    public string? Cluster { get; set; }

    /// <summary>In a gentle seed, only the consumers of the first stream break.</summary>
    public bool IsProtected(EventRecord record) =>
        world is { IsGentle: true, HasUnusedHandshake: false } && record.Stream.Number > 0;

    public void Require(bool condition, string violation) => Violation ??= condition ? null : violation;

    public void TakeAcknowledgement(EventRecord record, long began) => _acknowledged.Add((record, began, events.Now));

    public void TakeImport(long backup) => _undone.Add((backup, events.Now));

    public void TakeDelivery(ModelConsumer consumer, EventRecord record, int place, string cluster)
    {
        var key = (consumer, record.Id, place);
        _received.TryAdd(key, events.Now);
        Deliveries++;
        Require((Cluster ?? cluster) == cluster, "a second cluster delivers beside the first");
        Require(
            !IsProtected(record) || events.Now - _received[key] < Settled || Replaying.Contains(consumer),
            "a healthy consumer gets an old event again");
    }

    /// <summary>Describes an acknowledged event that is lost to a subscriber; null if there is none.</summary>
    public string? FindLoss(HashSet<int> buried) => (
        from one in _acknowledged
        let id = one.Record.Id
        where !buried.Contains(id) && !_undone.Exists(undo => one.Ended >= undo.Backup && one.Began <= undo.Import)
        from consumer in world.SubscribersOf(one.Record.Stream)
        where one.Began > OwedFrom.GetValueOrDefault(consumer, long.MaxValue)
        where Enumerable.Range(0, one.Record.Count).Any(place => !_received.ContainsKey((consumer, id, place)))
        select $"event {id} of stream {one.Record.Stream} is neither delivered nor a dead letter").FirstOrDefault();
}
