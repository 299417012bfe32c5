using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using static System.FormattableString;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Degrades the health while the oldest undelivered event of a queue stays the same. It reads the stored checkpoints,
/// so it needs neither the agent nor the grain of a queue, and sees whatever stops them.
/// </summary>
internal sealed partial class StallWatch(StreamHost host, IServiceProvider services, ILogger<StallWatch> logger)
    : IHealthSource
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PatienceMin = 4 * Interval;

    private Dictionary<int, Wait> _waits = [];
    private volatile string? _warning;

    public string Name => $"streams of {host.Provider.Name}";

    /// <summary>The clock that measures the waits.</summary>
    public TimeProvider Time { get; init; } = host.Time;

    /// <summary>A busy consumer answers within the response timeout, and its checkpoint is stored soon after.</summary>
    private TimeSpan Patience => services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ResponseTimeout
        is var timeout && timeout + Interval > PatienceMin ? timeout + Interval : PatienceMin;

    public JobLoop Start()
    {
        var job = JobRunner.Of(services).Add(new($"queue progress ({host.Provider.Name})", Interval, LookAsync)
        {
            LogFailure = failure => LogFailed(failure, host.Provider.Name), // The queues report an outage.
        });
        job.Start();
        return job;
    }

    /// <summary>It always reports a quorum, because a queue must not take the silo out of service.</summary>
    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new RegisterHealth(HasQuorum: true, []) { Streams = _warning });

    /// <summary>The silo of the first queue reads all, because silos that disagree can leave a queue to none.</summary>
    public async Task LookAsync(CancellationToken cancellationToken)
    {
        var silos = host.Map.Assign(host.Provider.Name);
        var waits = new Dictionary<int, Wait>();
        for (var number = 0; number < Math.Min(silos.Length, host.Limits.Queues); number++)
        {
            if ((silos[number].Equals(host.Map.Local) || silos[0].Equals(host.Map.Local))
                && await FindWaitAsync(new QueueName(host.Provider, number), cancellationToken) is { } wait)
            {
                waits[number] = wait;
            }
        }

        _waits = waits;
        var warnings = waits.Values.Select(static wait => wait.Warning).OfType<string>().ToList();
        _warning = warnings is [] ? null : $"{string.Join(' ', warnings)} Look for a consumer in " +
            "'caspaxos streams stuck', and for errors in the log of the queue's silo.";
        if (_warning is null)
        {
            services.GetService<HealthSources>()?.Remove(this);
        }
        else
        {
            services.GetService<HealthSources>()?.Add(this);
        }
    }

    private async Task<Wait?> FindWaitAsync(QueueName name, CancellationToken cancellationToken)
    {
        if (await host.Logs.GetLog(name.Log).GetStateAsync(cancellationToken) is not { } state
            || new StoredQueue(name, state) is not { Lag: > 0 } queue)
        {
            return null;
        }

        // A replay holds the checkpoint until it has caught up.
        var place = Invariant($"{queue.Delivered} {state.Metadata.GetValueOrDefault(StoredQueue.ReplaysKey)}").Trim();
        if (_waits.GetValueOrDefault(name.Number) is not { } wait || wait.Place != place)
        {
            return new Wait(place, Time.GetTimestamp(), Warning: null);
        }

        var waited = Time.GetElapsedTime(wait.Since);
        if (waited < Patience)
        {
            return wait;
        }

        var warning = Invariant($"The oldest undelivered event of {name} has waited for {waited.TotalSeconds:0} s, ") +
            Invariant($"and its lag is {queue.Lag:N0}.");
        if (wait.Warning is null)
        {
            LogStalled(warning);
        }

        return wait with { Warning = warning };
    }

    [LoggerMessage(4858, LogLevel.Warning, "A stream queue makes no progress. {Problem}")]
    private partial void LogStalled(string problem);

    [LoggerMessage(4859, LogLevel.Debug, "The stream provider '{Provider}' could not read its checkpoints.")]
    private partial void LogFailed(Exception failure, string provider);

    private sealed record Wait(string Place, long Since, string? Warning);
}
