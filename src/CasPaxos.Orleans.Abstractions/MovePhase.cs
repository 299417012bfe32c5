namespace CasPaxos.Orleans;

/// <summary>
/// The phase of a silo while grain states or reminders move into registers from another provider, their source. Roll
/// out the phases in order, and finish each rollout before the next. Silos of neighbouring phases can run together.
/// </summary>
public enum MovePhase
{
    /// <summary>There is no move, or it has ended.</summary>
    None,

    /// <summary>
    /// The silo uses the source, so it can run beside silos that know only the source. It changes to the registers by
    /// itself when the first silo starts in <see cref="Move"/>.
    /// </summary>
    Prepare,

    /// <summary>
    /// All silos write to the registers only. What is not there yet is copied from the source when it is first used.
    /// </summary>
    Move,

    /// <summary>The silo no longer reads the source. What was not copied counts as absent.</summary>
    Done,
}
