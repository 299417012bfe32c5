using CasPaxos.Orleans.Health;
using CasPaxos.Registers;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Degrades the health while the settings name enough replicas to survive a loss, but the cluster has too few. A
/// cluster whose settings name only one or two is as its operator wants it.
/// </summary>
internal sealed class MissingReplicas(IServiceProvider services) : IHealthSource
{
    private volatile string? _warning;

    public string Name => "replicas";

    /// <summary>Call it, from one thread at a time, when the slots have changed.</summary>
    /// <param name="configuration">The newest one.</param>
    /// <param name="intended">How many replicas the settings name.</param>
    public void Update(Configuration configuration, int intended)
    {
        var before = _warning;
        _warning = intended >= Redundancy.SlotsMin && Redundancy.FindShortage(configuration) is { } shortage
            ? $"{shortage} The settings name {intended} replicas. Add the others with 'caspaxos cluster add', or " +
                "remove them from the settings and restart the silo."
            : null;
        if (before is null && _warning is not null)
        {
            services.GetService<HealthSources>()?.Add(this);
        }
        else if (before is not null && _warning is null)
        {
            services.GetService<HealthSources>()?.Remove(this);
        }
    }

    /// <summary>
    /// Keeps silos from putting the first data into a cluster whose init has left databases out. Unlike a node, a
    /// database cannot tell the init about the settings. A cluster in use may be about to grow, and is only degraded.
    /// </summary>
    public async Task RequireWholeInitAsync(RegisterHost host, CancellationToken cancellationToken)
    {
        // A silo that waits without a limit has nodes in its settings, and may have to serve one for its addition.
        if (_warning is { } warning && host.Options.StartTimeout != Timeout.InfiniteTimeSpan
            && host.View is { Configuration.Epoch: 1 } view && view.Listing == view.Configuration.All
            && view.Nodes == default && await IsEmptyAsync(host.NewStartClient(), cancellationToken))
        {
            throw host.Options.Refuse(new ClusterException($"The init has left databases out. {warning}"));
        }
    }

    /// <summary>It always reports a quorum, because other sources show that.</summary>
    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new RegisterHealth(HasQuorum: true, []) { Replicas = _warning });

    private static async Task<bool> IsEmptyAsync(RegisterClient registers, CancellationToken cancellationToken)
    {
        try
        {
            return !await registers.ListAllAsync(new ListQuery("") { Limit = 1 }, cancellationToken)
                .AnyAsync(cancellationToken);
        }
        catch (RegisterException)
        {
            return false; // The health reports the missing replicas in any case.
        }
    }
}
