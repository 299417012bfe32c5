using System.Runtime.InteropServices;
using CasPaxos.Testing;
using Orleans.Runtime.Placement;

namespace CasPaxos.Bench;

/// <summary>Tells what only a silo's own process knows. Its key is the address of that silo.</summary>
[Alias("bench.IUsageGrain")]
public interface IUsageGrain : IGrainWithStringKey
{
    /// <summary>Reads the counters.</summary>
    [Alias("Read")]
    Task<Usage> ReadAsync();

    /// <summary>Collects the garbage, and returns the bytes that are left.</summary>
    [Alias("MeasureHeap")]
    Task<long> MeasureHeapAsync();
}

/// <summary>The counters of a silo.</summary>
/// <param name="Wakeups">How often one of its threads has waited.</param>
/// <param name="AllocatedBytes">All that it has allocated.</param>
/// <param name="Exceptions">Those since the last reading, by kind.</param>
[GenerateSerializer, Alias("bench.Usage")]
public sealed record Usage(
    [property: Id(0)] long Wakeups,
    [property: Id(1)] long AllocatedBytes,
    [property: Id(2)] Dictionary<string, long> Exceptions);

internal sealed class UsageGrain(ThrownExceptions thrown) : Grain, IUsageGrain
{
    /// <summary>The length of Linux's <c>struct rusage</c>, and the place of <c>ru_nvcsw</c> in it.</summary>
    private const int UsageFields = 18, VoluntarySwitches = 16;

    /// <summary>Activates one on each silo.</summary>
    public static async Task<IUsageGrain[]> PlaceAsync(IGrainFactory grains, int silos)
    {
        var management = grains.GetGrain<IManagementGrain>(0);
        await Eventually.HoldsAsync(async () => (await management.GetHosts(onlyActive: true)).Count == silos);
        return await Task.WhenAll((await management.GetHosts(onlyActive: true)).Keys.Select(async silo =>
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
            var grain = grains.GetGrain<IUsageGrain>(silo.ToParsableString());
            await grain.ReadAsync();
            return grain;
        }));
    }

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        DelayDeactivation(TimeSpan.FromDays(1));
        return RuntimeIdentity.EndsWith(this.GetPrimaryKeyString().Split('@')[1], StringComparison.Ordinal)
            ? Task.CompletedTask
            : throw new InvalidOperationException($"Orleans has placed this grain on {RuntimeIdentity}.");
    }

    public Task<Usage> ReadAsync()
    {
        var usage = new long[UsageFields]; // Unlike the files in /proc, it includes the threads that have ended.
        _ = ReadUsage(who: 0, usage);
        return Task.FromResult(
            new Usage(usage[VoluntarySwitches], GC.GetTotalAllocatedBytes(precise: true), thrown.Take()));
    }

    public Task<long> MeasureHeapAsync() => Task.FromResult(GC.GetTotalMemory(forceFullCollection: true));

    [DllImport("libc", EntryPoint = "getrusage")]
    private static extern int ReadUsage(int who, [Out] long[] usage);
}
