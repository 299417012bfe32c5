using System.Collections.Concurrent;
using CasPaxos.Orleans.Filters;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// Keeps a job from using up its retries while no active silo has the class of its grain (rule F15). With Orleans'
/// defaults, a restart of half a minute would do that. Safe for concurrent use.
/// </summary>
/// <remarks>
/// It answers in the grain's place, and asks for a later time. Orleans stores the job without any failure then, so
/// the silo that runs it next need not know of the absence.
/// </remarks>
internal sealed partial class AbsentTargets(IServiceProvider services, ILogger<AbsentTargets> logger)
    : IOutgoingGrainCallFilter, IOwnCallFilter
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<GrainType, bool> _reported = [];

    /// <summary>Resolved late, because it depends on the runtime that depends on this filter.</summary>
    private GrainPresence Presence => field ??= services.GetRequiredService<GrainPresence>();

    private TimeProvider Time => field ??=
        services.GetKeyedService<TimeProvider>(DurableJobTimeProviderNames.DurableJobs) ?? TimeProvider.System;

    public Task Invoke(IOutgoingGrainCallContext context) => RunsJob(context) ? RunAsync(context) : context.Invoke();

    /// <summary>Judges only by public types. The cheapest test comes first, because all calls pass here.</summary>
    private static bool RunsJob(IOutgoingGrainCallContext call) => call.Grain is IGrainExtension
        && call.Request.GetArgumentCount() > 0 && call.Request.GetArgument(0) is IJobRunContext
        && call.InterfaceMethod.ReturnType.GenericTypeArguments is [var result]
        && result == typeof(DurableJobRunResult);

    private async Task RunAsync(IOutgoingGrainCallContext context)
    {
        try
        {
            if (!TryPostpone(context))
            {
                await context.Invoke();
            }
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            // The last silo with the class may have left during the call.
            if (!TryPostpone(context))
            {
                throw;
            }
        }
    }

    private bool TryPostpone(IOutgoingGrainCallContext context)
    {
        var type = context.TargetId.Type;
        if (Presence.FindAbsence(type) is not { } absence || absence >= Presence.Patience)
        {
            _reported.TryRemove(type, out _);
            return false;
        }

        if (_reported.TryAdd(type, true))
        {
            LogWaiting(type, Presence.Patience.TotalMinutes);
        }

        // Each postponement is a write, so a long absence gets longer pauses.
        var pause = TimeSpan.FromTicks(Math.Clamp(absence.Ticks / 4, PauseMin.Ticks, PauseMax.Ticks));
        context.Result = DurableJobRunResult.RescheduleAt(Time.GetUtcNow() + pause);
        return true;
    }

    [LoggerMessage(4968, LogLevel.Warning,
        "No running silo has the grain type '{GrainType}'. Its durable jobs wait for up to {Minutes} minutes. Start " +
        "a silo that has it.")]
    private partial void LogWaiting(GrainType grainType, double minutes);
}
