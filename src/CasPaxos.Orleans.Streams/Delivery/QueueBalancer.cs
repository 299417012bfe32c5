using CasPaxos.Orleans.Direct;
using Orleans.Metadata;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Runs the pulling agent of each queue on the silo that <see cref="QueueMap"/> computes.</summary>
internal sealed class QueueBalancer(StreamHost host, GrowthWatch growth, StallWatch stalls)
    : IStreamQueueBalancer, IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private readonly HashSet<IStreamQueueBalanceListener> _listeners = [];
    private JobLoop? _growing;
    private JobLoop? _watching;
    private IStreamQueueMapper _mapper = null!;
    private QueueId[] _mine = [];
    private ((MembershipVersion, MajorMinorVersion) Silos, int Queues)? _seen;
    private ITimer? _timer;

    public Task Initialize(IStreamQueueMapper queueMapper)
    {
        _mapper = queueMapper;
        _growing = growth.Start();
        _watching = stalls.Start();
        _timer = host.Time.CreateDetachedTimer(_ => Look(), null, Interval, Interval);
        return Task.CompletedTask;
    }

    public Task Shutdown()
    {
        Dispose();
        return Task.CompletedTask;
    }

    public IEnumerable<QueueId> GetMyQueues()
    {
        lock (_gate)
        {
            _seen = (host.Map.Version, host.Limits.Queues);
            return _mine = FindMine();
        }
    }

    public bool SubscribeToQueueDistributionChangeEvents(IStreamQueueBalanceListener observer)
    {
        lock (_gate)
        {
            return _listeners.Add(observer);
        }
    }

    public bool UnSubscribeFromQueueDistributionChangeEvents(IStreamQueueBalanceListener observer)
    {
        lock (_gate)
        {
            return _listeners.Remove(observer);
        }
    }

    public void Dispose()
    {
        _timer?.Dispose();
        _growing?.Cancel();
        _watching?.Cancel();
    }

    private QueueId[] FindMine() =>
    [
        .. _mapper.GetAllQueues().Zip(host.Map.Assign(host.Provider.Name))
            .Where(pair => pair.Second.Equals(host.Map.Local))
            .Select(static pair => pair.First),
    ];

    private void Look()
    {
        lock (_gate)
        {
            var version = (host.Map.Version, host.Limits.Queues);
            if (_seen is null || _seen == version)
            {
                return;
            }

            // Only for a real change: a notification also starts agents that are configured not to start.
            _seen = version;
            if (FindMine() is var mine && !mine.SequenceEqual(_mine))
            {
                _mine = mine;
                foreach (var listener in _listeners)
                {
                    listener.QueueDistributionChangeNotification().Ignore();
                }
            }
        }
    }
}
