using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation;

/// <summary>Which databases of a scenario promise in memory, and how much memory they have.</summary>
/// <param name="Databases">One bit for each database, by its number.</param>
/// <param name="Cells">The size of the table. With one cell, all registers share it.</param>
/// <param name="ExemptBytes">The memory for exempt registers: none, one or all of them fit.</param>
/// <param name="Lead">How far the ceiling is raised ahead of need.</param>
/// <param name="ClockAhead">The lead of the stores' clock. Ballots far above it are promised in rows.</param>
internal sealed record MemoryPlan(int Databases, int Cells, int ExemptBytes, long Lead, long ClockAhead)
{
    /// <summary>One of three seeds has such databases. The plan does not change the other draws of a seed.</summary>
    public static MemoryPlan? Of(long seed)
    {
        var random = new SimulationRandom(~seed);
        return seed % 3 != 1 ? null : new MemoryPlan(
            Databases: random.Chance(0.6) ? -1 : random.Between(1, 4095),
            Cells: random.Pick<int>([1, 2, 64]),
            ExemptBytes: random.Pick<int>([0, 100, 10_000, 10_000]),
            Lead: random.Pick<long>([1, 5, 3_000, 1_000_000]),
            ClockAhead: random.Pick<long>([0, 0, long.MaxValue / 4]));
    }
}

/// <summary>
/// The promises that one database holds in memory, and its durable ceiling. Its rows do not show these promises, so
/// this class also checks that the database keeps what it has answered.
/// </summary>
internal sealed class SlotMemory
{
    private readonly World _world;
    private readonly MemoryPlan _plan;
    private readonly Ballot[] _promised; // By register. Only the invariant sees it, and no crash loses it.
    private readonly Ballot[] _refused; // The same for the greatest accept that was refused (rule 22).
    private readonly Dictionary<int, Ballot> _exact = []; // Promised above the floor, for registers without a row.
    private readonly List<(int Register, AcceptorRequest Request, Decision Decision)> _open = [];
    private PromiseMemory _memory;

    public SlotMemory(World world, MemoryPlan plan, long ceiling = 0)
    {
        (_world, _plan, Ceiling) = (world, plan, ceiling);
        (_promised, _refused) = (new Ballot[world.Keys.Length], new Ballot[world.Keys.Length]);
        _memory = Open();
    }

    /// <summary>The durable ceiling.</summary>
    public long Ceiling { get; private set; }

    /// <summary>Makes the memory of a database that has given no answer; null if it promises in its rows.</summary>
    public static SlotMemory? Of(World world, int database, long ceiling = 0) =>
        world.Scenario.Memory is { } plan && (plan.Databases & (1 << database)) != 0 ? new(world, plan, ceiling) : null;

    public Floors Listed(Floors floors) => PromiseMemory.Listed(floors, Ceiling);

    public Decision Decide(int register, AcceptorState state, AcceptorRequest request)
    {
        var decision = _memory.Decide(_world.Keys[register], state, request, _world.Events.Now + _plan.ClockAhead);
        _open.Add((register, request, decision));
        if ((request, decision) is (AcceptorRequest.Prepare(_, var ballot), (AcceptorReply.Promised, null))
            && state.Row is null && ballot > state.Floor)
        {
            _exact.TryAdd(register, ballot);
        }

        return decision;
    }

    /// <summary>
    /// Returns the state from which a row has changed. A promise for a register without a row counts like a row, even
    /// if the erasure of another register has raised the floor since (rule 3).
    /// </summary>
    public AcceptorState Before(int register, AcceptorState stored) =>
        _exact.Remove(register, out var ballot) && stored.Row is null && ballot < stored.Floor
            ? stored with { Row = new AcceptorRow(ballot, Ballot.Zero, default) }
            : stored;

    public void Commit()
    {
        _world.Statistics.Add(Count.CeilingsRaised, Ceiling == _memory.Ceiling ? 0 : 1);
        Ceiling = _memory.Ceiling;
        _memory.Commit();
        _open.ForEach(one => Check(one.Register, one.Request, one.Decision));
        _open.Clear();
    }

    public void RollBack()
    {
        _memory.RollBack();
        _open.Clear();
    }

    public void Crash()
    {
        _world.Statistics.Add(Count.MemoriesLost);
        _memory = Open();
        _exact.Clear();
        _open.Clear();
    }

    private PromiseMemory Open() => new(Ceiling, _plan.Cells, _plan.ExemptBytes, _plan.Lead);

    private void Check(int register, AcceptorRequest request, Decision decision)
    {
        var promised = _promised[register];
        switch (request, decision.Reply)
        {
            case (AcceptorRequest.Prepare(_, var ballot), AcceptorReply.Promised reply)
                when reply.AcceptedBallot != AcceptorRow.Lost.Accepted:
                _world.Statistics.Add(decision.Persist is null ? Count.PromisesInMemory : Count.PromisesAboveTheClock);
                Require(ballot > promised, $"promises {ballot} after {promised}");
                _promised[register] = ballot;
                break;
            case (AcceptorRequest.Accept accept, AcceptorReply.Accepted reply) when decision.Persist is not null:
                Require(accept.Ballot >= promised, $"accepts {accept.Ballot} below {promised}");
                Require(accept.Ballot > _refused[register], $"accepts {accept.Ballot}, and has refused as much");
                _promised[register] = reply.Promise;
                break;
            case (AcceptorRequest.Accept accept, AcceptorReply.Refused reply) when accept.Ballot < reply.Winner
                && accept.Ballot > reply.AcceptedBallot:
                _refused[register] = Ballot.Max(_refused[register], accept.Ballot);
                break;
        }

        void Require(bool holds, string text)
        {
            if (!holds)
            {
                _world.Invariants.Violate(register, "promises are kept", $"An acceptor with a ceiling {text}.");
            }
        }
    }
}
