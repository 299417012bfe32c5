using System.Text;
using System.Text.Unicode;
using CasPaxos.Changes;
using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Storage;
using CasPaxos.Roots;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Client.Tests.Forgetting;

/// <summary>A register that somebody may write. The judge knows its owner without its key.</summary>
/// <param name="Key">The register.</param>
/// <param name="Owner">Null for a register of no grain.</param>
/// <param name="Kind">What it is for its owner.</param>
internal sealed record Spot(RegisterKey Key, Identity? Owner, GrainKind Kind)
{
    /// <summary>The whole name of a log, or of a state whose key has a hash.</summary>
    public string? Name { get; init; }

    public byte[] Encode(string text) => Owner is not null && Kind is GrainStateKind
        ? new GrainStateRecord(Cleared: false, Name, Encoding.UTF8.GetBytes(text)).Encode()
        : Encoding.UTF8.GetBytes(text);
}

/// <summary>Writes all kinds of registers as their providers do.</summary>
internal sealed class ForgetWorld(RegisterStore store, SimulationRandom random, Process process)
{
    public static IEnumerable<Spot> SpotsOf(Identity owner)
    {
        var (service, grain) = owner;
        foreach (var key in Names.Storages.SelectMany(
            storage => Names.States.Select(state => GrainStateKey.Of(storage, service, grain, state))))
        {
            yield return new Spot(key.Register, owner, StoredKinds.States) { Name = key.FullName };
        }

        foreach (var name in new[] { "tick", new('r', 500) })
        {
            yield return new Spot(new ReminderKeys(service).Of(grain, name), owner, StoredKinds.Reminders);
        }

        yield return Log(GrainLogNames.EventsOf(service, grain), owner, StoredKinds.Events);

        // Orleans names a journal by the grain as text, so grains whose keys are no text share their journals.
        var isJob = $"{grain}".StartsWith("jobs/shards/", StringComparison.Ordinal);
        foreach (var storage in Utf8.IsValid(grain.Key.AsSpan()) ? Names.Storages : [])
        {
            var name = $"orleans/journals/{Uri.EscapeDataString(service)}/{storage}/{grain}";
            yield return Log(name, isJob ? null : owner, StoredKinds.Journals);
        }

        // An application's own register may have the key that a state would have.
        yield return new Spot(GrainStateKey.Of("app", service, grain, "a").Register, null, StoredKinds.States);

        static Spot Log(string name, Identity? owner, GrainKind kind) =>
            new(LogKeys.Of(name), owner, kind) { Name = name };
    }

    /// <summary>Writes without any fault. Some values and entries are in parts.</summary>
    public async Task WriteAsync(Spot spot, string text)
    {
        if (spot.Kind is EventLogKind or JournalKind)
        {
            var log = process.OpenLog(spot.Name!);
            var padded = Encoding.UTF8.GetBytes(text.PadRight(random.Pick([10, 500])));
            var state = (await log.AppendAsync(new LogBatch(padded, padded))).State!;
            await (random.Chance(0.5) ? log.SaveSnapshotAsync(state, 1, padded, trim: false) : Task.CompletedTask);
            return;
        }

        var value = spot.Encode(text);
        if (spot.Kind is GrainStateKind && random.Chance(0.2))
        {
            var manifest = Manifest.Of(random.NextGuid(), 0, value);
            var part = PartKeys.Of(spot.Key, manifest.Chunk(0).Part);
            store.Execute(part, new Change.Put(PartKeys.Wrap(spot.Key, value)));
            value = LargeValue.Encode(manifest);
        }

        store.Execute(spot.Key, new Change.Put(value));
    }
}
