namespace CasPaxos.Simulation;

/// <summary>A few processes on one register with three slots. A change adds a fourth one.</summary>
/// <param name="Name">What happens.</param>
/// <param name="Depth">The most steps of an execution.</param>
/// <param name="DepthMax">The same in the deep campaign.</param>
/// <param name="Processes">Makes each process, with a number of additional rounds.</param>
internal sealed record ModelScenario(
    string Name, int Depth, int DepthMax, params Func<ModelScenario, int, ModelProcess>[] Processes)
{
    public static readonly RegisterKey Key = new("r");

    public static readonly ModelScenario[] All =
    [
        new("two writers", 13, 16, Proposer("ab", 3), Proposer("c", 4))
        {
            Catches = ["one-trip-without-promise", "accept-below-promise", "first-value-adopted"],
        },
        new("writer and reader", 13, 18, Proposer("ab", 3), Proposer("R", 3, counter: 30))
        {
            Before = "x", Catches = ["read-from-minority", "answer-without-agreement"],
        },
        new("sealed read", 13, 20, Proposer("ab", 3), Proposer("Sc", 4, counter: 11))
        {
            Catches = ["seal-by-a-quorum", "seal-by-prepare-only", "seal-with-one-silent-slot"],
        },
        new("erasure", 13, 16, Proposer("a", 2), Proposer("b", 2, counter: 30), Eraser)
        {
            Before = "xD",
            Catches = ["erase-at-a-quorum", "erase-without-floor", "erase-without-version-floor"],
        },
        new("replacement", 11, 14, Proposer("a", 2), Proposer("b", 2, counter: 30), Controller)
        {
            Before = "x",
            Catches = ["rewritten-for-the-old-half", "listed-by-one-slot", "prepare-by-the-new-half"],
        },
        new("replacement and seal", 11, 14, Proposer("a", 2, counter: 30), Proposer("S", 3), Controller)
        {
            Catches = ["accept-by-the-old-half", "no-fence"],
        },
        new("replacement and erasure", 12, 15, Proposer("a", 2), Eraser, Controller)
        {
            Before = "xD", Behind = 2, Catches = ["erase-in-the-new-half"],
        },
        new("replacement by a copy", 11, 14, Proposer("a", 2, counter: 30), Proposer("b", 2), Controller)
        {
            Before = "x", Behind = 2, Copies = true, Catches = ["copied-from-one-slot"],
        },
        new("lost row", 13, 16, Proposer("a", 3), Proposer("b", 3))
        {
            Before = "x", LosesRow = true, Catches = ["lost-row-takes-an-accept", "damage-is-a-vote"],
        },
        new("ceiling and restart", 12, 15, Proposer("a", 3), Proposer("Sb", 3, counter: 12))
        {
            Clock = 100, Restarts = true, Catches = ["ceiling-forgotten"],
        },
        new("ceiling and two writers", 13, 16, Proposer("ab", 3), Proposer("c", 3, counter: 30))
        {
            Clock = 100, Catches = ["exempt-after-prepare"],
        },
        new("ceiling and erasure", 15, 18, Proposer("a", 3), Eraser)
        {
            Before = "xD", Clock = 10, Catches = ["memory-hides-floor"],
        },
        new("ceiling and replacement", 13, 15, Proposer("a", 2, counter: 30), Proposer("b", 2), Controller)
        {
            Clock = 100, Catches = ["ceiling-not-listed"],
        },
        new("two writers with weights", 12, 15, Proposer("ab", 3), Proposer("c", 3))
        {
            First = Weigh([1, 2, 1], prepare: 2, accept: 3), Catches = ["accept-counts-slots"],
        },
        new("a reader with weights", 12, 16, Proposer("ab", 3), Proposer("R", 3, counter: 30))
        {
            First = Weigh([1, 3, 1]), Before = "x", Catches = ["read-counts-slots"],
        },
        new("a change of the weights", 11, 14, Proposer("a", 2), Proposer("b", 2, counter: 30), Controller)
        {
            First = Weigh([1, 3, 1]),
            NextWeights = [3, 1, 1],
            Catches = ["weights-without-joint", "listing-counts-slots"],
        },
    ];

    public Configuration First { get; init; } = Weigh([1, 1, 1]);

    /// <summary>The weights that a controller sets; null if it replaces a slot.</summary>
    public int[]? NextWeights { get; init; }

    /// <summary>Operations that are done before the first step.</summary>
    public string Before { get; init; } = "";

    /// <summary>The slot that misses the last of these operations: 0 or 2.</summary>
    public int Behind { get; init; }

    /// <summary>True if a change installs an agreed record, and does not rewrite it. Nothing may be erased.</summary>
    public bool Copies { get; init; }

    /// <summary>True if the row of slot 1 may lose its promise at any step (rule M15).</summary>
    public bool LosesRow { get; init; }

    /// <summary>
    /// The clock of slots that promise in memory; null if they promise in their rows. They also use the row for a
    /// ballot that is far above this clock.
    /// </summary>
    public long? Clock { get; init; }

    /// <summary>True if slot 1 may lose its promises in memory at any step, once.</summary>
    public bool Restarts { get; init; }

    /// <summary>
    /// How many replies may be lost while a process waits for them. Three processes have too many states for that.
    /// Their replies are lost only after a timeout or a quorum.
    /// </summary>
    public int LossesMax => Processes.Length > 2 ? 0 : 1;

    /// <summary>The mutants that the scenario must catch.</summary>
    public string[] Catches { get; init; } = [];

    public static Guid Id(int number) => new(number, 0, 0, new byte[8]);

    private static Configuration Weigh(int[] weights, int? prepare = null, int? accept = null) => new(
        Id(9), 1, [new(Id(1)), new(Id(2)), new(Id(3))], [Half.Of(SlotSet.First(3), weights, prepare, accept)], default);

    private static Func<ModelScenario, int, ModelProcess> Proposer(string operations, int rounds, long counter = 10) =>
        (scenario, more) => new ModelProposer(scenario.First, operations, rounds + more, counter);

    private static ModelEraser Eraser(ModelScenario scenario, int more) => new(scenario.First, 3 + more);

    private static ModelController Controller(ModelScenario scenario, int more) =>
        new(scenario.First, scenario.NextWeights, 2 + more);
}
