using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation;

/// <summary>
/// Gives the new member of a change a position in the journal of a peer (rule M20). It offers every page, also after a
/// refusal and in a later change, so the rule alone must tell what counts.
/// </summary>
internal sealed class Seeder(World world)
{
    /// <summary>The controllers of the seeds from this one on give positions, and list steps ahead.</summary>
    public const long FirstSeed = CatchUpPass.FirstSeed + Offset;

    private const long Offset = 100_000_000;

    private readonly Dictionary<ChangeStep, (List<CopiedRow> Rows, bool IsLast)> _pages = [];
    private (Seeding Seeding, Guid Source, Guid Target)? _run;

    /// <summary>The ranges of weights and of teams have such seeds too.</summary>
    public static bool IsIn(long seed) => seed % WeightDrawing.FirstSeed >= Offset;

    /// <summary>Call it before any slot lists.</summary>
    public void Begin(ChangeStep step)
    {
        var (slot, stores) = (world.Random.Pick<int>([.. step.Lists.ToList()]), step.Configuration.Incarnations);
        if (step is { After: null, Configuration.IsHandingOver: false } && step.Joining.ToList() is [var joining]
            && world.FindStore(stores[slot]) is { IsUp: true } source)
        {
            _run = (new(step.Configuration.Epoch, slot, source.Copies!.Journal.Count), stores[slot], stores[joining]);
            _pages.Clear();
        }
    }

    public void OnListed(ChangeStep step, Database store, List<RegisterKey> keys, bool isLast)
    {
        if (store.Incarnation == _run?.Source)
        {
            _pages[step] = (keys.ConvertAll(key => RowOf(store, key)), isLast);
        }
    }

    public void OnRewritten(ChangeStep step)
    {
        if (_run is not var (seeding, peer, joining) || !_pages.Remove(step, out var page)
            || !seeding.TryAdd(step, page.Rows, page.IsLast) || world.FindStore(joining) is not { IsUp: true } target)
        {
            return;
        }

        seeding.Confirm(seeding.Unconfirmed.Select(row => RowOf(target, row.Key)));
        if (seeding.Position is { } position && world.FindStore(peer) is { } source)
        {
            var passed = source.Copies!.Journal.Index().Reverse().DistinctBy(static one => one.Item.Register)
                .Where(one => one.Index < position).Select(static one => one.Item)
                .Where(one => !step.Configuration.IsLeftover(world.Keys[one.Register], seeding.Source));
            Check(target, passed);
            target.Copies!.Passes[peer] = ((int)position, Epoch: 0, Began: 0);
            world.Statistics.Add(Count.StoresSeeded);
        }
    }

    /// <summary>The target's journal shows what it has held, even if it has erased the row since.</summary>
    private void Check(Database target, IEnumerable<(int Register, Ballot Accepted)> passed)
    {
        // A damaged ballot can look higher than it is. That is for the verification to find.
        foreach (var (register, accepted) in world.Scenario.Faults is { DamageEvery: 0, RowLossEvery: 0 } ? passed : [])
        {
            if (!accepted.IsZero
                && !target.Copies!.Journal.Exists(own => own.Register == register && own.Accepted >= accepted))
            {
                world.Invariants.Violate(register, "a position is true", $"Store {target.Index} lacks {accepted}.");
            }
        }
    }

    private CopiedRow RowOf(Database store, RegisterKey key) =>
        new(key, store.Stored(Array.IndexOf(world.Keys, key)).Accepted);
}
