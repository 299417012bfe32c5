using CasPaxos.Copies;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>Copies the registers of a step that need no rewrite.</summary>
internal interface IStepCopies
{
    /// <summary>Adds the rows of a page, at the moment of its listing.</summary>
    void Add(int slot, Database store, List<RegisterKey> keys, Floors floors);

    /// <summary>Takes the agreed registers out of the step.</summary>
    void Copy();
}

/// <summary>
/// The copies in one step of a change (rule M17). The install at the new member may be late or lost, because safety
/// must not depend on it.
/// </summary>
internal sealed class StepCopies : IStepCopies
{
    private readonly World _world;
    private readonly ChangeStep _step;
    private readonly int _source;
    private readonly ListedRows _listed;
    private readonly List<(Database Store, InstallTicket Ticket)> _targets = [];

    /// <summary>Takes the ticket of the new member. Call it before any slot lists.</summary>
    public StepCopies(World world, ChangeStep step)
    {
        (_world, _step) = (world, step);
        var slots = Enumerable.Range(0, step.Configuration.Members.Length).Where(step.Lists.Contains).ToArray();
        _source = world.Random.Pick<int>(slots);
        _listed = new ListedRows(step.Configuration, _source, counterMax: long.MaxValue);
        foreach (var slot in step.Joining)
        {
            if (world.FindStore(step.Configuration.Incarnations[slot]) is { IsUp: true } store)
            {
                _targets.Add((store, store.Copies!.Installs.Begin()));
            }
        }
    }

    public void Add(int slot, Database store, List<RegisterKey> keys, Floors floors)
    {
        foreach (var key in keys)
        {
            var row = store.Stored(Array.IndexOf(_world.Keys, key)).Row!;
            var value = slot == _source ? row.Value : row.Value[..Math.Min(row.Value.Length, RecordHead.BytesMax)];
            _listed.Add(slot, new CopiedRow(key, row.Accepted, value), row.Promised, floors);
        }
    }

    public void Copy()
    {
        foreach (var agreed in _step.Left.Select(_listed.Find).OfType<AgreedRow>().ToList())
        {
            _step.Copied(agreed);
            _world.Statistics.Add(Count.RewritesSaved);
            var register = Array.IndexOf(_world.Keys, agreed.Row.Key);
            var most = _world.Random.Chance(0.15) ? 100 * Scenario.Millisecond : _world.Scenario.LatencyMax;
            _world.Events.After(_world.Random.NextDelay(1, most), () => _targets.ForEach(
                target => target.Store.TryInstall(register, _step.Configuration.Epoch, target.Ticket, agreed.Row)));
        }
    }
}
