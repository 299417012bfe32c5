using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Clocks;

/// <summary>The clocks of the other silos.</summary>
internal interface IPeerClocks
{
    /// <summary>The silos that can be asked.</summary>
    IReadOnlyList<SiloAddress> Silos { get; }

    /// <summary>Returns the time of a silo; null if it does not answer.</summary>
    Task<DateTimeOffset?> ReadAsync(SiloAddress silo, CancellationToken cancellationToken);
}

/// <summary>
/// Compares the clock of a silo with those of the others, notices when it jumps, and keeps Orleans able to activate
/// grains afterwards. Registers need no clocks that agree, but Orleans does.
/// </summary>
internal sealed partial class ClockWatch : ILifecycleParticipant<ISiloLifecycle>, IHealthSource
{
    /// <summary>A larger cluster is covered in several rounds, so that a silo's work does not grow with it.</summary>
    private const int PeersAtATime = 8;

    private static readonly TimeSpan OwnInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PeerInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(10);

    private readonly IServiceProvider _services;
    private readonly ILogger _logger;
    private readonly Lazy<CollectionSchedule> _schedule;
    private readonly ClockTelemetry _telemetry;
    private volatile ImmutableDictionary<SiloAddress, TimeSpan> _offsets =
        ImmutableDictionary<SiloAddress, TimeSpan>.Empty;
    private (DateTimeOffset Time, long Timestamp)? _last;
    private long? _warnedAt;
    private int _turn;

    public ClockWatch(IServiceProvider services, ILogger<ClockWatch> logger)
    {
        (_services, _logger) = (services, logger);
        _telemetry = ClockTelemetry.Of(HostEnvironment.Of(services));
        _schedule = new(() => CollectionSchedule.Of(services));
    }

    /// <summary>The machine's clock. A <see cref="TimeProvider"/> among the services may be a test's.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    public string Name => ClockHealth.Name;

    /// <summary>By how much the clock of each silo that has answered is ahead of this one, at least.</summary>
    public IReadOnlyDictionary<SiloAddress, TimeSpan> Offsets => _offsets;

    /// <summary>Null if nothing is wrong.</summary>
    public ClockHealth? Health => _offsets is var offsets && SkewOf(offsets) > ClockHealth.Tolerance
        ? new(
            $"The clock of this silo differs by up to {ClockHealth.Text(SkewOf(offsets))} from that of " +
            $"{offsets.Values.Count(IsSkewed)} of {offsets.Count} other silos. {ClockHealth.Remedy}")
        : null;

    public static void AddTo(IServiceCollection services)
    {
        JobRunner.AddTo(services);
        services.TryAddSingleton<ClockWatch>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, ClockWatch>(
            static provider => provider.GetRequiredService<ClockWatch>()));
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        var jobs = JobRunner.Of(_services);
        jobs.Add(lifecycle, new("clock comparison", PeerInterval, CompareAsync));

        // Early, because machines often correct their clocks while they start.
        jobs.Add(lifecycle, new("clock jumps", OwnInterval, LookAsync), ServiceLifecycleStage.RuntimeInitialize);

        Task LookAsync(CancellationToken stop)
        {
            LookAtOwn();
            return Task.CompletedTask;
        }
    }

    /// <summary>It always reports a quorum, because other sources show that.</summary>
    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new RegisterHealth(HasQuorum: true, []) { Clock = Health });

    /// <summary>Looks for a jump of this silo's clock, and deals with its effects.</summary>
    public void LookAtOwn()
    {
        var (now, timestamp) = (Time.GetUtcNow(), Time.GetTimestamp());
        if (_last is { } last && now - last.Time - Time.GetElapsedTime(last.Timestamp, timestamp) is var jump
            && IsSkewed(jump))
        {
            LogJumped(jump < TimeSpan.Zero ? "back" : "forward", ClockHealth.Text(jump.Duration()));
        }

        _last = (now, timestamp);
        if (_schedule.Value.Rewind() is { } lead)
        {
            LogRewound(ClockHealth.Text(lead));
        }
    }

    /// <summary>Asks the next few silos for their time.</summary>
    public async Task CompareAsync(CancellationToken cancellationToken)
    {
        if (_services.GetService<IPeerClocks>() is not { Silos: var silos } peers)
        {
            return;
        }

        var asked = Enumerable.Range(_turn, Math.Min(PeersAtATime, silos.Count))
            .Select(turn => silos[turn % silos.Count]).ToList();
        _turn = (_turn + asked.Count) % Math.Max(1, silos.Count);
        var found = await Task.WhenAll(asked.Select(silo => MeasureAsync(peers, silo, cancellationToken)));
        _offsets = _offsets.RemoveRange(_offsets.Keys.Except(silos)).SetItems(
            from pair in asked.Zip(found)
            where pair.Second is not null
            select KeyValuePair.Create(pair.First, pair.Second!.Value));
        _telemetry.Measured(SkewOf(_offsets));
        Show();
        LogSkew();
    }

    /// <summary>The other clock was read between two readings of this one. So a slow answer shows no skew.</summary>
    private async Task<TimeSpan?> MeasureAsync(IPeerClocks peers, SiloAddress silo, CancellationToken cancellationToken)
    {
        var before = Time.GetUtcNow();
        var theirs = await peers.ReadAsync(silo, cancellationToken);
        var after = Time.GetUtcNow();
        return theirs is null || after < before ? null
            : theirs > after ? theirs - after
            : theirs < before ? theirs - before
            : TimeSpan.Zero;
    }

    private void Show()
    {
        if (Health is null)
        {
            _services.GetService<HealthSources>()?.Remove(this);
        }
        else
        {
            _services.GetService<HealthSources>()?.Add(this);
        }
    }

    private void LogSkew()
    {
        var skewed = _offsets.Where(static silo => IsSkewed(silo.Value))
            .Select(static silo => $"{silo.Key} is {ClockHealth.Text(silo.Value.Duration())} " +
                (silo.Value > TimeSpan.Zero ? "ahead" : "behind"))
            .ToList();
        if (skewed.Count == 0 && _warnedAt is not null)
        {
            _warnedAt = null;
            LogAgree();
        }
        else if (skewed.Count > 0 && (_warnedAt is not { } at || Time.GetElapsedTime(at) >= LogInterval))
        {
            _warnedAt = Time.GetTimestamp();
            LogDiffer(string.Join(", ", skewed), ClockHealth.Remedy);
        }
    }

    private static bool IsSkewed(TimeSpan offset) => offset.Duration() > ClockHealth.Tolerance;

    private static TimeSpan SkewOf(ImmutableDictionary<SiloAddress, TimeSpan> offsets) =>
        offsets.Values.Select(static offset => offset.Duration()).DefaultIfEmpty().Max();

    [LoggerMessage(2150, LogLevel.Warning, "The clocks of other silos differ from this one: {Silos}. {Remedy}")]
    private partial void LogDiffer(string silos, string remedy);

    [LoggerMessage(2151, LogLevel.Information, "The clocks of the other silos agree with this one again.")]
    private partial void LogAgree();

    [LoggerMessage(2152, LogLevel.Warning, "The clock of this silo has jumped {Direction} by {Jump}.")]
    private partial void LogJumped(string direction, string jump);

    [LoggerMessage(2153, LogLevel.Information,
        "Orleans' collection of idle grains was {Lead} ahead of the clock. It is set back, so that grains can " +
        "activate. Grains that are active now may stay so much longer.")]
    private partial void LogRewound(string lead);
}

/// <summary>The metric of the clocks. It belongs to the meter of <see cref="Telemetry"/>.</summary>
internal sealed class ClockTelemetry(HostMeter meter)
{
    private readonly HostInstrument<Gauge<double>> _skew = meter.CreateGauge<double>(
        "caspaxos.clock.skew", "s", "The largest difference between the clock of this silo and that of another.");

    public static ClockTelemetry Of(HostEnvironment host) =>
        host.GetOrCreate(static meter => new ClockTelemetry(meter));

    public void Measured(TimeSpan skew) => _skew.Active.Record(skew.TotalSeconds);
}
