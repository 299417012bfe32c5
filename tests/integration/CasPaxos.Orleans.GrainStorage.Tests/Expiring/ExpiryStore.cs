using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Orleans.GrainStorage.Tests.Expiring;

/// <summary>Adds operation ids, sealed reads and fences to the simulator's registers, and tells the judge.</summary>
internal sealed class ExpiryStore(EventQueue events, SimulationRandom random, ExpiryJudge judge)
{
    private readonly Dictionary<OperationId, Outcome> _applied = [];
    private readonly Dictionary<RegisterKey, long> _sealedAt = [];

    public RegisterStore Inner { get; } = new(events, random);

    public Dictionary<RegisterKey, FencingToken> Fences { get; } = [];

    /// <summary>When each state was last deleted or imported. Its writer then rightly has a conflict.</summary>
    public Dictionary<RegisterKey, long> ReplacedAt { get; } = [];

    /// <returns>Null if a sealed read has overtaken the request.</returns>
    public Outcome? Execute(ExpiryProcess sender, RegisterKey key, Operation operation, long sentAt)
    {
        var (change, before) = (operation.Change, Inner.Registers.GetValueOrDefault(key));
        var fence = Fences.GetValueOrDefault(key);
        if (change is Change.SealedRead)
        {
            _sealedAt[key] = events.Now;
        }

        var outcome = change.IsRead ? Inner.Execute(key, change)
            : _applied.TryGetValue(operation.Id, out var earlier) ? earlier
            : sentAt < _sealedAt.GetValueOrDefault(key) ? null
            : fence?.Admits(operation.Token) == false ? new Outcome.Refused(RefusalReason.Fenced, before)
            : Inner.Execute(key, change);
        if (outcome is Outcome.Applied applied && !change.IsRead && _applied.TryAdd(operation.Id, applied)
            && key.Text.StartsWith("grains/", StringComparison.Ordinal) && !operation.IsSoleWriter)
        {
            Judge(sender, key, before, Inner.Registers.GetValueOrDefault(key));
        }

        return outcome is Outcome.Applied done ? done with { Fence = fence } : outcome;
    }

    public RegisterPage List(ListQuery query)
    {
        var page = Inner.List(query with { Limit = Math.Min(query.Limit, 12) });
        return page with
        {
            Registers = [.. page.Registers.Select(one => one with { Fence = Fences.GetValueOrDefault(one.Key) })],
        };
    }

    /// <summary>Stores a state as a release without expiry does.</summary>
    public void Seed(RegisterKey key, byte[] value, bool inParts)
    {
        if (inParts)
        {
            var manifest = Manifest.Of(random.NextGuid(), 0, value);
            Inner.Execute(PartKeys.Of(key, manifest.Chunk(0).Part), new Change.Put(PartKeys.Wrap(key, value)));
            value = LargeValue.Encode(manifest);
        }

        Inner.Execute(key, new Change.Put(value));
    }

    /// <summary>Judges a change that no grain has asked for.</summary>
    private void Judge(ExpiryProcess sender, RegisterKey key, Snapshot before, Snapshot after)
    {
        if (sender.IsOperator || !after.Exists)
        {
            ReplacedAt[key] = events.Now;
        }

        if (!after.Exists)
        {
            judge.Delete(key, before.ETag, sender.Age);
        }
        else if (!sender.IsOperator && !ContentOf(before).SequenceEqual(ContentOf(after)))
        {
            judge.Fail($"a renewal has changed the value of {key}");
        }

        static ReadOnlySpan<byte> ContentOf(Snapshot register) =>
            RootImport.Unmarked(RootImport.ContentOf(register.Payload) ?? default).Span;
    }
}
