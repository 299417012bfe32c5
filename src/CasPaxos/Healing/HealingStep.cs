namespace CasPaxos.Healing;

/// <summary>What the planner wants to be done.</summary>
/// <param name="Why">Human-readable: for the history, or for the log.</param>
internal abstract record HealingStep(string Why)
{
    /// <summary>Begin to replace a member. The quorums keep their sizes.</summary>
    public sealed record Replace(int Slot, string Address, string Why) : HealingStep(Why);

    /// <summary>Take the change under way back.</summary>
    public sealed record TakeBack(string Why) : HealingStep(Why);

    /// <summary>Tell the operators. A member is due for its replacement, but no node can take its place.</summary>
    public sealed record Warn(string Why) : HealingStep(Why);
}
