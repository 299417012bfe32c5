using CasPaxos.Changes;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Gives the grains that a restore has left out the markers of their erasure (rule 52). Without those, a grain would
/// take over its erased data from another provider again.
/// </summary>
internal static class ErasureMarkers
{
    public static async Task WriteAsync(
        RegisterClient registers, Stream file, ImportOptions options, CancellationToken stop)
    {
        if (options.Withheld.Count == 0)
        {
            return;
        }

        var owners = new List<GrainOwner>();
        await FileGrains.VisitAsync(
            file, options, (key, owner) => owners.AddRange(options.Withheld.Contains(key) ? [owner] : []), stop);
        foreach (var keys in owners.DistinctBy(static one => (one.Service, one.Id))
            .Select(static one => new GrainKeys(one.Service, one.Id)))
        {
            var rule = await new ForgetPlan(registers, keys).ReadRuleAsync(stop);
            var markers = rule.ListGrainMarkers().ToDictionary(static one => one.Key, static one => one.Marker!);
            if (options.Withheld.Contains(keys.Events.Text))
            {
                markers[keys.Events] = ClearedLog.Encode(keys.EventsName, Guid.NewGuid(), registers.Time.GetUtcNow());
            }

            foreach (var (key, marker) in markers)
            {
                var outcome = await registers.ExecuteAsync(key, new Change.Create(marker), stop);
                if (outcome is not (Outcome.Applied or Outcome.Refused))
                {
                    throw registers.ToException(key, outcome);
                }
            }
        }
    }
}
