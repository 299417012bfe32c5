using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>
/// The copies in one step of a hand-over (rules P4 and P10). The givers list heads, and the whole rows of one of them
/// are read later. An install may be so late that the hand-over has ended.
/// </summary>
internal sealed class HandOverCopies : IStepCopies
{
    private readonly World _world;
    private readonly ChangeStep _step;
    private readonly Dictionary<int, InstallTicket> _tickets = [];
    private readonly List<(int Slot, CopiedRow Head, Ballot Promised, Floors Floors)> _heads = [];

    /// <summary>Takes the tickets of the takers. Call it before any slot lists.</summary>
    public HandOverCopies(World world, ChangeStep step)
    {
        (_world, _step) = (world, step);
        foreach (var slot in step.Configuration.All)
        {
            if (world.FindStore(step.Configuration.Incarnations[slot]) is { IsUp: true } store)
            {
                _tickets.Add(slot, store.Copies!.Installs.Begin());
            }
        }
    }

    private Configuration Configuration => _step.Configuration;

    public void Add(int slot, Database store, List<RegisterKey> keys, Floors floors)
    {
        foreach (var key in keys)
        {
            var row = RowOf(store, key)!;
            var head = row.Value[..Math.Min(row.Value.Length, RecordHead.BytesMax)];
            _heads.Add((slot, new CopiedRow(key, row.Accepted, head), row.Promised, floors));
        }
    }

    public void Copy()
    {
        foreach (var agreed in _step.Left.Select(FindAgreed).OfType<AgreedRow>().ToList())
        {
            var key = agreed.Row.Key;
            Configuration.For(key).Halves[^1].Slots.ToList().ForEach(slot => Install(slot, agreed.Row));
            if (_step.MustHoldFor(key).ToList().TrueForAll(slot => Read(slot, key) is { } row && agreed.IsHeldBy(row)))
            {
                _step.Copied(agreed);
                _world.Statistics.Add(Count.RewritesSaved);
            }
        }
    }

    private AgreedRow? FindAgreed(RegisterKey key)
    {
        var heads = _heads.FindAll(one => one.Head.Key == key && Configuration.OwnerOf(key).All.Contains(one.Slot));
        var source = heads[_world.Random.Next(heads.Count)].Slot;
        if (Read(source, key) is not { } whole)
        {
            return null;
        }

        var listed = new ListedRows(Configuration, source, counterMax: long.MaxValue);
        heads.ForEach(one => listed.Add(one.Slot, one.Slot == source ? whole : one.Head, one.Promised, one.Floors));
        return listed.Find(key);
    }

    private void Install(int slot, CopiedRow row)
    {
        if (_world.Random.Chance(0.1))
        {
            _world.Events.After(_world.Random.NextDelay(1, 100 * Scenario.Millisecond), Arrive);
        }
        else
        {
            Arrive();
        }

        void Arrive()
        {
            if (_tickets.TryGetValue(slot, out var ticket))
            {
                _world.FindStore(Configuration.Incarnations[slot])
                    ?.TryInstall(Array.IndexOf(_world.Keys, row.Key), Configuration.Epoch, ticket, row);
            }
        }
    }

    /// <returns>Null if the store does not answer in this epoch.</returns>
    private CopiedRow? Read(int slot, RegisterKey key) =>
        _world.FindStore(Configuration.Incarnations[slot]) is { IsUp: true } store
        && store.Configuration?.Epoch == Configuration.Epoch
            ? new CopiedRow(key, RowOf(store, key)?.Accepted ?? Ballot.Zero, RowOf(store, key)?.Value ?? default)
            : null;

    private AcceptorRow? RowOf(Database store, RegisterKey key) => store.Stored(Array.IndexOf(_world.Keys, key)).Row;
}
