using CasPaxos.Changes;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Moving;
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
            // Grains still write to the source of a prepared move, and a marker would hide these states later.
            var moves = (await MoveRecord.ListAsync(registers, keys.Service, stop)).Select(static move => move.Record)
                .Where(static move => move.Stage != MoveStage.Prepared).ToList();
            var rule = new ForgetRule(keys, moves, Guid.NewGuid(), registers.Time.GetUtcNow());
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
