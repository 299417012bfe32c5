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

        var grains = new HashSet<(string Service, GrainId Id)>();
        await FileGrains.VisitAsync(file, options, AddIfWithheld, stop);
        foreach (var service in grains.GroupBy(static grain => grain.Service))
        {
            // Grains still write to the source of a prepared move, and a marker would hide these states later.
            var moves = (await MoveRecord.ListAsync(registers, service.Key, stop)).Select(static move => move.Record)
                .Where(static move => move.Stage != MoveStage.Prepared).ToList();
            foreach (var (key, marker) in service.SelectMany(grain => ListMarkers(new(grain.Service, grain.Id), moves)))
            {
                registers.AnswerOrThrow(key, await registers.ExecuteAsync(key, new Change.Create(marker), stop));
            }
        }

        void AddIfWithheld(string key, GrainOwner owner)
        {
            if (options.Withheld.Contains(key))
            {
                grains.Add((owner.Service, owner.Id));
            }
        }

        IEnumerable<(RegisterKey Key, byte[] Marker)> ListMarkers(GrainKeys keys, List<MoveRecord> moves)
        {
            var now = registers.Time.GetUtcNow();
            foreach (var change in new ForgetRule(keys, moves, Guid.NewGuid(), now).ListGrainMarkers())
            {
                yield return (change.Key, change.Marker!);
            }

            if (options.Withheld.Contains(keys.Events.Text))
            {
                yield return (keys.Events, ClearedLog.Encode(keys.EventsName, Guid.NewGuid(), now));
            }
        }
    }
}
