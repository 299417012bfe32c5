using CasPaxos.Following;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Following;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Following;
using Npgsql;

namespace CasPaxos.Orleans.Mirroring;

/// <summary>Keeps the states and reminders of a service in Orleans' own tables, and ends that (rule Q12).</summary>
internal sealed class Mirror : IAsyncDisposable
{
    private readonly RegisterClient _registers;
    private readonly MirrorSettings _settings;
    private readonly FollowedCluster _cluster;
    private readonly MirrorTarget _target;
    private readonly TargetDefinition _definition;
    private readonly TargetLease _lease;
    private readonly Follower _follower;
    private readonly FollowerLoop _loop;

    /// <param name="cluster">The source.</param>
    /// <param name="database">Has Orleans' tables.</param>
    /// <param name="settings">What to copy.</param>
    /// <param name="takesOver">True not to wait for another running mirror.</param>
    public Mirror(AdminCluster cluster, NpgsqlDataSource database, MirrorSettings settings, bool takesOver)
    {
        (_registers, _settings, _cluster) = (cluster.Client, settings, new(cluster.Client, cluster.Open));
        _target = new(database, _registers, settings);
        var names = settings.StateNames.Select(static one => $"{one.Key} as {one.Value}").Order(StringComparer.Ordinal);
        var shape = string.Join(", ", _target.Prefixes.Concat(names));
        _definition = new(_cluster.Configuration.ClusterId, settings.Service, 1, shape);
        _lease = new(_cluster, _target, _definition, takesOver ? TimeSpan.Zero : TargetLease.UsualPatience);
        (_follower, _loop) = (new(_cluster, _target, _lease), new(_registers.Time));
    }

    /// <inheritdoc cref="FollowerLoop.Lag"/>
    public TimeSpan Lag => _loop.Lag;

    public long FailedKeys => _lease.Head?.FailedKeys ?? 0;

    /// <summary>How many changes this object has written.</summary>
    public long Changes { get; private set; }

    public static AdminException StaysOpen(string why) =>
        new(AdminFailure.Refused, $"Refused, the mirror stays open. {why}");

    /// <inheritdoc cref="FollowedStates.FindWaitAsync"/>
    public Task<string?> FindWaitAsync(CancellationToken stop) =>
        FollowedStates.FindWaitAsync(_registers, _target.Prefixes, stop);

    /// <summary>Refuses a source or a database that does not fit, before a row is written.</summary>
    public async Task CheckAsync(CancellationToken stop)
    {
        if (_cluster.FindObstacle() is { } obstacle)
        {
            throw AdminException.Refuse(obstacle);
        }

        if (await _target.ReadHeadAsync(stop) is not { } head)
        {
            await RequireDataAsync(stop);
        }
        else if (head.FindRefusal(_definition) is { } refusal)
        {
            throw new TargetRefusedException(refusal, head.Definition, _definition);
        }

        await _target.AuditAsync(stop);
    }

    /// <inheritdoc cref="FollowerLoop.RunOnceAsync"/>
    public async Task<PassResult?> RunOnceAsync(CancellationToken stop)
    {
        var result = await _loop.RunOnceAsync(_follower, _cluster, stop);
        Changes += result?.Changes ?? 0;
        return result;
    }

    /// <summary>Returns when the tables have all acknowledged writes, and no retry is under way.</summary>
    public async Task CatchUpAsync(Action afterPass, CancellationToken stop)
    {
        var wanted = _loop.Hurry();
        while (await RunOnceAsync(stop) is not { HasMore: false, Complete: { } complete } || complete.Number < wanted)
        {
            _loop.Hurry();
            afterPass();
        }
    }

    /// <summary>Closes a mirror that has caught up, if the application has stopped and nothing is missing.</summary>
    /// <inheritdoc cref="MirrorTarget.AuditAsync"/>
    public async Task<(long Rows, long Versioned)> CloseAsync(Action<string> note, CancellationToken stop)
    {
        RequireNoFailure();
        var (service, before, claims) = (_settings.Service, Changes, _lease.Claims);
        var membership = await HeartbeatWatch.RequireSilenceAsync(_registers, service, note, RequireRestAsync, stop);
        var counts = await _target.AuditAsync(stop);
        await RequireRestAsync();
        await HeartbeatWatch.RequireUnchangedAsync(_registers, service, membership, stop);
        return _lease.Claims == claims && await _lease.TrySetStateAsync(TargetState.Closed, stop)
            ? counts
            : throw StaysOpen("Another mirror has taken over. Stop it, and repeat the command.");

        // These passes also keep the lease. Otherwise a running mirror would take the changes, and hide them.
        async Task RequireRestAsync()
        {
            await Task.Delay(TimeSpan.FromSeconds(1), _registers.Time, stop);
            await CatchUpAsync(static () => { }, stop);
            RequireNoFailure();
            if (Changes > before)
            {
                throw StaysOpen("States or reminders are still changing. Stop all silos.");
            }
        }
    }

    public Task<List<MirrorRemains>> CountRemainsAsync(CancellationToken stop) =>
        MirrorRemains.CountAsync(_registers, _settings.Service, _target.Prefixes, stop);

    /// <inheritdoc cref="SharedNames.FindAsync"/>
    public Task<List<SharedNames>> FindSharedNamesAsync(CancellationToken stop) =>
        SharedNames.FindAsync(_registers, _settings, stop);

    public async Task<List<(RegisterKey Key, string? Reason)>> ListFailuresAsync(int limit, CancellationToken stop)
    {
        var keys = await _target.ListLedgerAsync(after: null, limit, onlyFailed: true, stop);
        return [.. (await _target.ReadLedgerAsync(keys, stop)).Select(static one => (one.Key, one.Value.Failure))];
    }

    public async ValueTask DisposeAsync()
    {
        await _lease.ReleaseAsync();
        await _target.DisposeAsync();
    }

    private void RequireNoFailure()
    {
        if (FailedKeys > 0)
        {
            throw StaysOpen($"Keys that are not mirrored: {FailedKeys:N0}. Correct or clear their states.");
        }
    }

    /// <summary>With a misspelt name, the mirror would be empty and look well.</summary>
    private async Task RequireDataAsync(CancellationToken stop)
    {
        foreach (var storage in _settings.KeyPrefixes)
        {
            var prefix = GrainStateKey.PrefixOf(storage, _settings.Service);
            if (!await HasKeysAsync(prefix) && ($"{storage}/" != ReservedKeys.Grains || !await IsKnownAsync()))
            {
                throw new AdminException(
                    AdminFailure.NotFound,
                    $"The cluster has no states under '{prefix}'. Correct --service-id or --key-prefix.");
            }
        }

        // A service may have only reminders, or be new. Silos that only serve the nodes of another are neither.
        async Task<bool> IsKnownAsync() => await HasKeysAsync(_target.Prefixes[^1])
            || (await HasKeysAsync(HeartbeatWatch.PrefixOf(_settings.Service))
                && !await HasKeysAsync(ReservedKeys.Grains));

        ValueTask<bool> HasKeysAsync(string prefix) =>
            _registers.ListAllAsync(new ListQuery(prefix), stop).AnyAsync(stop);
    }
}
