using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans;

/// <summary>
/// Orleans' reminder service cancels its reads of the ring when it stops, and logs each cancellation as an error. It
/// ignores a result that arrives after its stop, so it gets an empty one instead. Other callers get the exception.
/// </summary>
/// <param name="services">Those of the silo; null if there is none.</param>
internal sealed class RangeReads(IServiceProvider? services)
{
    /// <summary>The ranges whose reminders all run on this silo: for each end, the beginning.</summary>
    private readonly ConcurrentDictionary<uint, uint?> _loaded = new();

    /// <summary>True if the caller is Orleans' reminder service.</summary>
    public bool IsService =>
        services?.GetService<IGrainContextAccessor>()?.GrainContext?.GrainId.Type == OrleansInternals.Reminders;

    /// <param name="begin">The place before the range.</param>
    /// <param name="end">Its last place.</param>
    /// <param name="read">
    /// Gets an action if it may leave out a team without a quorum, and calls it then. For a range that is loaded, a
    /// failure is better, because Orleans keeps its reminders running. In a new range, it would run none at all.
    /// </param>
    public Task<ReminderTableData> RunAsync(
        uint begin, uint end, Func<Action<string>?, Task<ReminderTableData>> read) =>
        RunAsync(async () =>
        {
            if (!IsService || _loaded.GetValueOrDefault(end) == begin)
            {
                return await read(null);
            }

            var isWhole = true;
            var found = await read(_ => isWhole = false);
            _loaded[end] = isWhole ? begin : null;
            return found;
        });

    public async Task<ReminderTableData> RunAsync(Func<Task<ReminderTableData>> read)
    {
        var isService = IsService;
        try
        {
            return await read();
        }
        catch (OperationCanceledException) when (isService && IsStopping())
        {
            return new();
        }
    }

    private bool IsStopping() => services!.GetRequiredService<ISiloStatusOracle>().CurrentStatus.IsTerminating();
}
