namespace CasPaxos.Simulation;

/// <summary>Broken promises in memory (rules 2 and 3).</summary>
internal static class CeilingMutants
{
    private const string Rules = "core/PromiseMemory.cs";
    private const string Database = "engine/Database.cs";

    public static readonly Mutant[] All =
    [
        new(
            "ceiling-forgotten",
            "A store that starts again does not count its ceiling as promised.",
            new Patch(Rules, "_opened = GreatestBallot(ceiling);", "_opened = Ballot.Zero;")),
        new(
            "ceiling-not-durable",
            "A store answers before a raised ceiling is durable: it writes the ceiling with the next commit.",
            new Patch(
                "engine/SlotMemory.cs", "Ceiling = _memory.Ceiling;", "(Ceiling, _late) = (_late, _memory.Ceiling);"),
            new Patch("engine/SlotMemory.cs", "private PromiseMemory _memory;", "PromiseMemory _memory; long _late;")),
        new(
            "ceiling-not-listed",
            "A listing reports only the floor, so a change of the members forgets the promises in memory.",
            new Patch(Rules, "floors.Merge(new Floors(GreatestBallot(ceiling), 0))", "floors"))
        {
            Reconfigures = true,
            From = 392,
        },
        new(
            "memory-hides-floor",
            "A promise in memory counts instead of the floor, like a row that holds only a promise.",
            new Patch(
                Rules,
                "var decision = Acceptor.Decide(state, request);",
                """
                var hides = state.Row is null && request is AcceptorRequest.Accept && !_cells[CellOf(key)].IsZero;
                var decision = Acceptor.Decide(
                    hides ? state with { Row = new(_cells[CellOf(key)], Ballot.Zero, default) } : state, request);
                """)) { From = 1_100 },
        new(
            "absent-promise-outdated",
            "The exact promise for a register without a row stays when a higher ballot is promised.",
            new Patch(Rules, "_absent.Set(key, ballot);", "_absent.Set(key, _absent.Find(key) ?? ballot);")),
        new(
            "prepare-overtakes-accept",
            "A store answers a prepare from its durable row while an accept is being committed.",
            new Patch(
                "engine/AcceptorHost.cs",
                "_collected.Add(request);",
                """
                if (_busy && request.Request is AcceptorRequest.Prepare(_, var ballot)
                    && ballot.Counter <= database.Memory?.Ceiling)
                {
                    var early = database.Memory.Decide(
                        request.Register, database.Stored(request.Register), request.Request);
                    world.Network.Reply(request, database, early.Reply);
                    return;
                }

                _collected.Add(request);
                """)),
        new(
            "memory-of-an-activation",
            "Each activation of an acceptor has promises in memory that the other one does not see.",
            new Patch(
                Database,
                "var decision = Memory?.Decide(",
                """
                _second ??= SlotMemory.Of(_world, Index);
                var decision = (_batch!.Host == Hosts[1] ? _second : Memory)?.Decide(
                """),
            new Patch(Database, "private int _life;", "private int _life; private SlotMemory? _second;"))
        {
            From = 365,
        },
        new(
            "exempt-after-prepare",
            "A register that was written stays exempt from its cell after a later prepare.",
            new Patch(Rules, "_exempt.Remove(key);", "")),
        new(
            "exempt-after-failed-write",
            "A register becomes exempt from its cell although the write of its row has failed.",
            new Patch(Rules, "_exempt.RollBack();", "_exempt.Commit();"))
        {
            From = 890,
        },
    ];
}
