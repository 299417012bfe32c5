using CasPaxos.Orleans.Health;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// The features of a silo that need listings. While too many slots are in grain storage for that, the log and the
/// health check name them. The silo starts all the same, because its other features work.
/// </summary>
internal sealed partial class ListingNeeds(RegisterHost host) : IHealthSource
{
    private readonly Lock _gate = new();
    private readonly SortedSet<string> _features = new(StringComparer.Ordinal);
    private volatile string? _warning;

    public string Name => "features";

    /// <summary>Why nothing can be listed until slots are replaced; null if it can, or is not known yet.</summary>
    public string? Obstacle => host.IsOpen && !host.View.CanList ? ISlotStore.NoListing : null;

    /// <summary>Notes that the silo has a feature, such as "reminders".</summary>
    public void Add(string feature)
    {
        lock (_gate)
        {
            _features.Add(feature);
            Update();
        }
    }

    /// <summary>Call it when the slots have changed.</summary>
    public void Update()
    {
        lock (_gate)
        {
            var before = _warning;
            _warning = _features.Count > 0 && Obstacle is { } obstacle
                ? $"These features do not work: {string.Join(", ", _features)}. {obstacle}"
                : null;
            if (_warning is { } warning && warning != before)
            {
                LogUnsupported(host.Logger, warning);
                host.Services.GetService<HealthSources>()?.Add(this);
            }
            else if (_warning is null && before is not null)
            {
                host.Services.GetService<HealthSources>()?.Remove(this);
            }
        }
    }

    /// <summary>It always reports a quorum, because other sources show that.</summary>
    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new RegisterHealth(HasQuorum: true, []) { Features = _warning });

    [LoggerMessage(2015, LogLevel.Error, "{Features}")]
    private static partial void LogUnsupported(ILogger logger, string features);
}
