namespace CasPaxos.Reconfiguration;

/// <summary>The result of a <see cref="Rewriter"/>.</summary>
internal enum RewriteResult
{
    /// <summary>
    /// A quorum of each half holds the register's current record, and no older attempt can change it any more.
    /// </summary>
    Rewritten,

    /// <summary>Too few slots answered, or others were changing the register. Try again.</summary>
    Incomplete,

    /// <summary>
    /// Slots hold contradictory records (rule 21), or a record that must be replaced is of a newer format.
    /// </summary>
    Unreadable,

    /// <summary>
    /// A quorum answered, but too many of its values are damaged, so the current one is not known (rule M15). The other
    /// slots must answer too, or an operator must decide: see <see cref="Rewriter.AcceptsLoss"/>.
    /// </summary>
    Damaged,
}
