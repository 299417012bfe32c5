using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Lets only one cluster of a service deliver the events of a provider. A waiting cluster leaves a question in the
/// metadata of a log, and takes over if no agent of the other one removes it. So a single cluster only reads. No event
/// depends on this: two clusters that deliver at once only repeat events. Each agent has its own object.
/// </summary>
internal sealed class ClusterTurn(StreamHost host, QueueName queue)
{
    private const string ClusterKey = "cluster";
    private const string QuestionKey = "waiting";

    /// <summary>The looks for which a question counts. A waiting cluster repeats it much sooner.</summary>
    private const int QuestionLooks = 3;

    private static readonly TimeSpan HoldingInterval = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan WaitingInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly Log _log = host.Logs.GetLog(queue.Provider.TurnLog);
    private (string ETag, TimeSpan Waited) _question;
    private TimeSpan _interval;
    private string? _other;
    private string? _heldETag;
    private int _quietLooks = QuestionLooks;
    private bool _hasStopped;

    /// <summary>True if this cluster delivers, as far as this agent has last read.</summary>
    public bool IsOurs { get; private set; }

    /// <summary>True if another cluster of the service runs.</summary>
    public bool IsShared => !IsOurs || _quietLooks < QuestionLooks;

    /// <summary>Returns the cluster that delivers; null if none does.</summary>
    public static async Task<string?> FindHolderAsync(StreamHost host, CancellationToken cancellationToken) =>
        HolderOf(await host.Logs.GetLog(host.Provider.TurnLog).GetStateAsync(cancellationToken: cancellationToken));

    /// <summary>Waits until a look is due, and then answers, asks or takes over.</summary>
    public async Task LookAsync()
    {
        await Task.Delay(_interval, host.Time);
        if (_hasStopped)
        {
            return;
        }

        var (question, interval) = (_question, _interval);
        (_question, _interval) = (default, WaitingInterval);
        var state = await _log.GetStateAsync() ?? (await _log.CreateAsync(Describe(host.Cluster))).State;
        var (holder, isAsked) = (HolderOf(state), state.Metadata.ContainsKey(QuestionKey));

        // Another agent of this cluster may have removed the question already.
        var wasAsked = isAsked || (_heldETag ?? state.MetadataETag) != state.MetadataETag;
        _quietLooks = holder != host.Cluster ? QuestionLooks : wasAsked ? 0 : Math.Min(_quietLooks + 1, QuestionLooks);
        _heldETag = holder == host.Cluster ? state.MetadataETag : null;

        // Only the pauses between successful reads count. An outage or a stall keeps the holder from answering too.
        _question = (state.MetadataETag, question.ETag == state.MetadataETag ? question.Waited + interval : default);
        var change = holder == host.Cluster ? isAsked ? Describe(holder) : null
            : holder is null || (isAsked && _question.Waited >= Patience) ? Describe(host.Cluster)
            : isAsked ? null
            : new Dictionary<string, string>(state.Metadata) { [QuestionKey] = host.Cluster };
        Follow(holder);
        if (change is not null)
        {
            Follow(HolderOf((await _log.SetMetadataAsync(change, state.MetadataETag)).State));
        }
    }

    /// <summary>Keeps a look that is due from taking the turn back.</summary>
    public void Stop() => _hasStopped = true;

    /// <summary>Spares the next cluster its wait. Call it when the last agent of this cluster has ended.</summary>
    public async Task ReleaseAsync()
    {
        // A new question refuses the change.
        for (var state = await _log.GetStateAsync(); HolderOf(state) == host.Cluster;)
        {
            (state, _) = await _log.SetMetadataAsync(new Dictionary<string, string>(), state!.MetadataETag);
        }
    }

    private static string? HolderOf(LogState? state) => state?.Metadata.GetValueOrDefault(ClusterKey);

    private static Dictionary<string, string> Describe(string cluster) => new() { [ClusterKey] = cluster };

    private void Follow(string? holder)
    {
        IsOurs = holder == host.Cluster;
        _interval = IsOurs ? HoldingInterval : WaitingInterval;
        if (IsOurs && _other is not null)
        {
            host.Reports.TookOver(queue, _other);
            _other = null;
        }
        else if (!IsOurs && holder is not null && holder != _other)
        {
            host.Reports.Waits(queue, _other = holder);
        }
    }
}
