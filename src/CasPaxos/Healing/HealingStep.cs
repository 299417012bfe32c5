namespace CasPaxos.Healing;

/// <summary>What the planner wants to be done.</summary>
/// <param name="Why">Human-readable: for the history, or for the log.</param>
internal closed record HealingStep(string Why)
{
    /// <summary>Begin to replace a member. The quorums keep their sizes.</summary>
    public sealed record Replace(int Slot, string Address, string Why) : HealingStep(Why);

    /// <summary>Take the change under way back.</summary>
    public sealed record TakeBack(string Why) : HealingStep(Why);

    /// <summary>Make teams of spares, each given by the addresses of its nodes.</summary>
    public sealed record Form(IReadOnlyList<IReadOnlyList<string>> Teams, string Why) : HealingStep(Why);

    /// <summary>Begin to hand partitions over, each to its taker.</summary>
    public sealed record HandOver(IReadOnlyDictionary<int, int> Takers, string Why) : HealingStep(Why);

    /// <summary>Drop the leftovers.</summary>
    public sealed record Clean(string Why) : HealingStep(Why);

    /// <summary>Say which teams are to give their partitions away. All others stay.</summary>
    public sealed record Mark(IReadOnlyList<int> Leaving, string Why) : HealingStep(Why);

    /// <summary>Remove teams that have given all their partitions away.</summary>
    public sealed record Dissolve(IReadOnlyList<int> Teams, string Why) : HealingStep(Why);

    /// <summary>Tell the operators. A step is due, but is not possible now.</summary>
    public sealed record Warn(string Why) : HealingStep(Why);
}
