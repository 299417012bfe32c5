namespace CasPaxos.Simulation;

/// <summary>Broken promises in memory (rules 2 and 3).</summary>
internal static class CeilingMutants
{
    private const string Rules = "core/PromiseMemory.cs";

    public static readonly Mutant[] All =
    [
        new(
            "ceiling-forgotten",
            "A store that starts again does not count its ceiling as promised.",
            new Patch(Rules, "_opened = GreatestBallot(ceiling);", "_opened = Ballot.Zero;")),
        new(
            "ceiling-not-durable",
            "A store promises above its ceiling, and does not raise it.",
            new Patch(Rules, "Ceiling = raised;", "")),
        new(
            "ceiling-not-listed",
            "A listing reports only the floor, so a change of the members forgets the promises in memory.",
            new Patch(Rules, "floors.Merge(new Floors(GreatestBallot(ceiling), 0))", "floors")),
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
                """)),
        new(
            "absent-promise-outdated",
            "The exact promise for a register without a row stays when a higher ballot is promised.",
            new Patch(Rules, "_absent.Set(key, ballot);", "_absent.Set(key, _absent.Find(key) ?? ballot);")),
        new(
            "memory-of-an-activation",
            "An accept does not see the promises that others have got in memory.",
            new Patch(Rules, "Ballot.Zero : HeldIn(CellOf(key))", "Ballot.Zero : _opened")),
        new(
            "exempt-after-prepare",
            "A register that was written stays exempt from its cell after a later prepare.",
            new Patch(Rules, "_exempt.Remove(key);", "")),
        new(
            "exempt-after-failed-write",
            "A register becomes exempt from its cell although the write of its row has failed.",
            new Patch(Rules, "_exempt.RollBack();", "_exempt.Commit();")),
    ];
}
