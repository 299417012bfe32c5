using Orleans.Metadata;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Runs the pulling agent of each queue on the silo that <see cref="QueueMap"/> computes.</summary>
internal sealed class QueueBalancer(StreamHost host) : IStreamQueueBalancer, IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private readonly HashSet<IStreamQueueBalanceListener> _listeners = [];
    private QueueId[] _queues = [];
    private (MembershipVersion, MajorMinorVersion)? _seen;
    private ITimer? _timer;

    public Task Initialize(IStreamQueueMapper queueMapper)
    {
        _queues = [.. queueMapper.GetAllQueues()];
        _timer = host.Time.CreateTimer(_ => Look(), null, Interval, Interval);
        return Task.CompletedTask;
    }

    public Task Shutdown()
    {
        Dispose();
        return Task.CompletedTask;
    }

    public IEnumerable<QueueId> GetMyQueues() =>
    [
        .. _queues.Zip(host.Map.Assign(host.Provider.Name))
            .Where(pair => pair.Second.Equals(host.Map.Local))
            .Select(static pair => pair.First),
    ];

    public bool SubscribeToQueueDistributionChangeEvents(IStreamQueueBalanceListener observer)
    {
        lock (_gate)
        {
            _seen = null;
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

    public void Dispose() => _timer?.Dispose();

    private void Look()
    {
        lock (_gate)
        {
            if (host.Map.Version is var version && _seen != version)
            {
                _seen = version;
                foreach (var listener in _listeners)
                {
                    listener.QueueDistributionChangeNotification().Ignore();
                }
            }
        }
    }
}
