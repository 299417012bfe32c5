using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Health;

/// <summary>A health check that is unhealthy in routine work.</summary>
/// <param name="Name">Its name.</param>
/// <param name="IsAlwaysRoutine">False if that is routine only while the application starts or stops.</param>
internal sealed record RoutineCheck(string Name, bool IsAlwaysRoutine)
{
    /// <summary>The source of the health check that exists while a node that has started is not ready yet.</summary>
    public const string StartSource = "start";

    /// <summary>Registers this check, and puts <see cref="ProbeLog{TService}"/> in the place of .NET's log.</summary>
    public void AddTo(IServiceCollection services)
    {
        services.AddSingleton(this);
        var checker = services.LastOrDefault(
            static service => service.ServiceType == typeof(HealthCheckService) && !service.IsKeyedService);
        if (checker?.ImplementationType is { } type)
        {
            services.TryAddSingleton(typeof(ILogger<>).MakeGenericType(type), typeof(ProbeLog<>).MakeGenericType(type));
        }
    }
}

/// <summary>
/// The log of .NET's health checks. .NET logs every unhealthy answer as an error, so each start would raise an alarm.
/// This lowers the routine ones to information. The probe gets the same answer.
/// </summary>
internal sealed class ProbeLog<TService> : ILogger<TService>
{
    /// <summary>A check answers from its last look at the slots, which may be older than the start's end.</summary>
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(10);

    private readonly ILogger _log;
    private readonly RoutineCheck[] _checks;
    private readonly CancellationToken _stopping;
    private readonly HealthSources? _sources;
    private long _settledAt;

    public ProbeLog(
        ILoggerFactory loggers,
        IEnumerable<RoutineCheck> checks,
        IHostApplicationLifetime? application = null,
        HealthSources? sources = null)
    {
        (_log, _checks, _sources) = (loggers.CreateLogger<TService>(), [.. checks], sources);
        if (application is not null)
        {
            (_stopping, _settledAt) = (application.ApplicationStopping, long.MaxValue);
            application.ApplicationStarted.Register(Settle);
        }
    }

    private bool StartsOrStops =>
        _stopping.IsCancellationRequested || Environment.TickCount64 < Volatile.Read(ref _settledAt);

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => _log.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => _log.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (Volatile.Read(ref _settledAt) != long.MaxValue
            && _sources?.All.Any(static source => source.Name == RoutineCheck.StartSource) == true)
        {
            Settle();
        }

        var isRoutine = logLevel == LogLevel.Error && exception is null
            && state is IEnumerable<KeyValuePair<string, object?>> values
            && values.FirstOrDefault(static value => value.Key == "HealthCheckName").Value is string name
            && _checks.Any(check => check.Name == name && (check.IsAlwaysRoutine || StartsOrStops));
        _log.Log(isRoutine ? LogLevel.Information : logLevel, eventId, state, exception, formatter);
    }

    private void Settle() => Volatile.Write(ref _settledAt, Environment.TickCount64 + (long)Settling.TotalMilliseconds);
}
