namespace CasPaxos.Orleans;

/// <summary>
/// Tells an active silo whether anybody watches its heartbeat. Each heartbeat is a write on every node, and a look
/// costs only reads. It asks the registers and not Orleans, because gossip does not reach a silo from which the watcher
/// is cut off, and that silo must not look dead. Not safe for concurrent use.
/// </summary>
internal sealed class HeartbeatDemand(CasPaxosMembershipTable table)
{
    /// <summary>A slow read must not delay a heartbeat.</summary>
    private static readonly TimeSpan LookMax = SiloHeartbeat.Period / 3;

    private ETag? _answered;

    /// <summary>The version of the table at the latest look.</summary>
    public long Version { get; private set; }

    /// <summary>True if a heartbeat is needed now, or if that cannot be found out.</summary>
    public async Task<bool> IsNeededAsync(CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(LookMax);
        var (record, call) = (table.ReadRecordAsync(limit.Token), table.ReadHeartbeatRequestAsync(limit.Token));
        await Task.WhenAll(record, (Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!record.IsCompletedSuccessfully || !call.IsCompletedSuccessfully)
        {
            return true;
        }

        Version = (await record)?.Version ?? Version;
        var before = _answered;
        _answered = await call;
        return _answered != before
            || (await record)?.Living.Any(static row => row.Status == SiloStatus.Joining) != false;
    }
}
