using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>
/// Checks which stores have which rows while partitions move (rules P1 to P10). It reads the map itself, so that a
/// fault in the routes cannot deceive it.
/// </summary>
internal sealed class TeamJudge(World world)
{
    /// <summary>The seeds from this one on have teams.</summary>
    public const long FirstSeed = 4_000_000_000;

    private readonly HashSet<(int Register, int Team)> _given = [];
    private long _began; // The value of CutJudge.Now when the last configuration was decided.

    private int[] Partitions => field ??= Array.ConvertAll(world.Keys, Partition.Of);

    private IEnumerable<int> Registers => Enumerable.Range(0, world.Scenario.Registers.Length);

    /// <summary>True if the newest configuration does not give a register to a store.</summary>
    public bool IsLeftover(Database store, int register) => world.Configuration is { Map: { } map } newest
        && !(TeamOf(newest, store) is { } team && Has(map, team, register));

    /// <summary>Called when the durable state of a register has changed at a store.</summary>
    public void Stored(Database store, int register, AcceptorRow? before, AcceptorRow? after)
    {
        if (store.Configuration is { } known && known.Epoch > world.Supply.FindDeparture(store)
            && known.FindSlot(store.Incarnation) is not null)
        {
            Violate(-1, "used stores stay out", $"Store {store.Index} serves again with its old rows.");
        }

        if (before is { Accepted.IsZero: false } && after is null && !RecordCodec.IsTombstone(before.Value.Span)
            && !IsLeftover(store, register))
        {
            Violate(register, "only leftovers are dropped", $"Store {store.Index} drops a register of its team.");
        }

        CheckClean(world.Configuration, store, register);
    }

    /// <summary>Called when a new configuration is decided, and before anybody knows it.</summary>
    public void Decided(Configuration before, Configuration after)
    {
        if (after.Map is not { } map)
        {
            return;
        }

        if (map.Teams.Count(static team => team.Halves.Length > 1) + (map.IsHandingOver ? 1 : 0) > 1)
        {
            Violate(-1, "one change at a time", $"Epoch {after.Epoch} has several changes.");
        }

        foreach (var register in Registers)
        {
            Array.ForEach(world.Databases, store => CheckClean(after, store, register));
            if (after.Epoch == before.Epoch + 1 && before.Map is { } old)
            {
                CheckMove(register, HolderOf(old, register), after);
            }
        }

        Tally(before, map, after.Epoch);
        _began = world.Cuts!.Now;
    }

    private static Team? TeamOf(Configuration configuration, Database store) =>
        configuration.FindSlot(store.Incarnation) is { } slot
            ? configuration.Map?.Teams.First(team => team.Slots.Contains(slot))
            : null;

    /// <summary>A row that has lost its promise stays, and never votes.</summary>
    private static bool HasRow(Database store, int register) =>
        store.Stored(register).Row is { } row && !ReferenceEquals(row, AcceptorRow.Lost);

    private Holder HolderOf(PartitionMap map, int register) =>
        Partitions[register] == Partition.Home ? default : map.Holders[Partitions[register]];

    private bool Has(PartitionMap map, Team team, int register) =>
        HolderOf(map, register) is var (owner, taker) && (owner == team.Number || taker == team.Number);

    private void CheckClean(Configuration configuration, Database store, int register)
    {
        if (TeamOf(configuration, store) is { HasLeftovers: false } team && !Has(configuration.Map!, team, register)
            && HasRow(store, register) && world.Supply.FindDeparture(store) is null)
        {
            Violate(register, "clean is true", $"Store {store.Index} of clean team {team.Number} has a leftover.");
        }
    }

    private void CheckMove(int register, Holder before, Configuration next)
    {
        var after = HolderOf(next.Map!, register);
        var hasMoved = before.IsMoving && after.Team == before.Taker;
        foreach (var slot in next.Map!.Find(after.Taker).Slots)
        {
            if (world.Supply.FindSound(next.Incarnations[slot]) is not { HasLostRows: false } store)
            {
                continue;
            }

            if (after.IsMoving && !before.IsMoving && HasRow(store, register))
            {
                Violate(register, "takers begin empty", $"Store {store.Index} takes a register of which it has a row.");
            }

            if (hasMoved && world.Cuts!.FindMissed(register, store.Stored(register).Accepted, _began) is { } missed)
            {
                Violate(register, "the whole taker holds", $"Store {store.Index} has taken it, and lacks {missed}.");
            }
        }

        if (hasMoved)
        {
            _given.Add((register, before.Team));
            world.Statistics.Add(Count.RegistersHandedOver);
            world.Statistics.Add(Count.RegistersHandedBack, _given.Contains((register, after.Team)) ? 1 : 0);
        }
    }

    private void Tally(Configuration before, PartitionMap map, long epoch)
    {
        var (statistics, more) = (world.Statistics, map.Teams.Length - before.Teams.Length);
        statistics.Add(more > 0 ? Count.TeamsFormed : Count.TeamsDissolved, Math.Abs(more));
        statistics.Add(
            map.Layout == epoch ? Count.HandOversFinished : Count.HandOversTakenBack, before.IsHandingOver ? 1 : 0);
        statistics.Add(Count.TeamsCleaned, map.Teams.Count(team => !team.HasLeftovers
            && before.Map?.Teams.Any(old => old.Number == team.Number && old.HasLeftovers) == true));
    }

    private void Violate(int register, string rule, string text) => world.Invariants.Violate(register, rule, text);
}
