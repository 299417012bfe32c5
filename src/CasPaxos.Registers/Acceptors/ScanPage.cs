using CasPaxos.Reconfiguration;

namespace CasPaxos.Registers.Acceptors;

/// <summary>A page of an acceptor's rows.</summary>
/// <param name="Rows">In the byte order of keys.</param>
/// <param name="Complete">True if no requested row follows after the last row of this page.</param>
public sealed record ScanPage(IReadOnlyList<ScannedRow> Rows, bool Complete)
{
    /// <summary>The floors of the acceptor, not older than the rows (rules 16, 18 and 19).</summary>
    public Floors Floors { get; init; }

    /// <summary>True if rows may be left out, so that a missing one proves nothing (rule D4).</summary>
    internal bool IsSparse { get; init; }
}
