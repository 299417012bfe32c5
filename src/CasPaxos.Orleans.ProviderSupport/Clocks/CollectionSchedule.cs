using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Clocks;

/// <summary>
/// Orleans' schedule for the collection of idle grains. It has a position in the time of day, which only advances, and
/// it refuses each grain whose collection would be due before it. So after the clock is set back by more than the
/// collection age, no grain can activate until the clock has caught up.
/// </summary>
/// <remarks>
/// The position is private. A clock for the schedule that never goes back would need no private name, but it would
/// then be ahead of the grains' clock, and so end every <c>DelayDeactivation</c> early.
/// </remarks>
internal sealed class CollectionSchedule(object collector, FieldInfo position, TimeProvider time, long quantum)
{
    /// <summary><see cref="OrleansCheck"/> has found the private names before.</summary>
    public static CollectionSchedule Of(IServiceProvider services)
    {
        var type = typeof(ISiloLifecycle).Assembly.GetType(OrleansInternals.Collector.TypeName, throwOnError: true)!;
        return new(
            services.GetRequiredService(type),
            type.GetField(OrleansInternals.Collector.PositionField, BindingFlags.Instance | BindingFlags.NonPublic)!,
            services.GetRequiredKeyedService<TimeProvider>(TimeProviderNames.ActivationManagement),
            services.GetRequiredService<IOptions<GrainCollectionOptions>>().Value.CollectionQuantum.Ticks);
    }

    /// <summary>
    /// Moves the position back to the clock, if it is ahead. Orleans does not change it meanwhile. Grains that were
    /// scheduled before keep their later times.
    /// </summary>
    /// <returns>How far it was moved; null if there was no need.</returns>
    public TimeSpan? Rewind()
    {
        var ticks = (long)position.GetValue(collector)!; // Before the clock, or a normal step would look like a lead.
        var next = ((time.GetUtcNow().UtcTicks / quantum) + 1) * quantum;
        if (ticks <= next)
        {
            return null;
        }

        position.SetValue(collector, next);
        return TimeSpan.FromTicks(ticks - next);
    }
}
