using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans;

/// <summary>
/// Orleans' reminder service cancels its reads of the ring when it stops, and logs each cancellation as an error. It
/// ignores a result that arrives after its stop, so it gets an empty one instead. Other callers get the exception.
/// </summary>
/// <param name="services">Those of the silo; null if there is none.</param>
internal sealed class RangeReads(IServiceProvider? services)
{
    public async Task<ReminderTableData> RunAsync(Func<Task<ReminderTableData>> read)
    {
        var caller = services?.GetService<IGrainContextAccessor>()?.GrainContext?.GrainId.Type;
        try
        {
            return await read();
        }
        catch (OperationCanceledException) when (caller == OrleansInternals.Reminders && IsStopping())
        {
            return new();
        }
    }

    private bool IsStopping() => services!.GetRequiredService<ISiloStatusOracle>().CurrentStatus.IsTerminating();
}
