using CasPaxos.Acceptors;
using CasPaxos.Records;

namespace CasPaxos.Rejoining;

/// <summary>What a rejoin does to one row. Closed hierarchy.</summary>
internal closed record RowStep
{
    /// <summary>The row is right, or is rightly missing.</summary>
    public sealed record Keep : RowStep;

    /// <summary>No other replica has a row. The register was erased, or was never chosen.</summary>
    public sealed record Remove : RowStep;

    /// <summary>The row gets this promise, and this record or a later one. The ballot is zero for no record.</summary>
    public sealed record Copy(Ballot Promised, Ballot Accepted) : RowStep;

    /// <summary>Damage hides the highest record. The row may be its last intact copy, so the rejoin stops.</summary>
    public sealed record Damaged : RowStep;
}

/// <summary>Makes a row of a rejoining store the highest record of the other replicas (rule R5).</summary>
internal static class Reconciliation
{
    /// <summary>Decides about one register. The rows need only the heads of their values.</summary>
    /// <param name="key">The register.</param>
    /// <param name="own">The row of the rejoining store; null for none. It only saves a copy.</param>
    /// <param name="listed">The rows of those other replicas that have one, after they have adopted the fence.</param>
    /// <param name="counterMax">See <see cref="Ballot.CounterLimit"/>. A higher promise is damage.</param>
    public static RowStep Decide(RegisterKey key, AcceptorRow? own, IReadOnlyList<AcceptorRow> listed, long counterMax)
    {
        if (listed.Count == 0)
        {
            return own is null ? new RowStep.Keep() : new RowStep.Remove();
        }

        var highest = listed.MaxBy(static row => row.Accepted)!;
        var promised = listed.Max(static row => row.Promised);
        var checksum = new ValueChecksum(key);
        if (promised.Counter > counterMax || listed.Any(row => !checksum.IsHeadIntact(row.Value.Span, row.Accepted)
            || (row.Accepted == highest.Accepted && !HasRecordOf(row, highest))))
        {
            return new RowStep.Damaged();
        }

        return own is not null && HasRecordOf(own, highest) && own.Promised >= promised
            ? new RowStep.Keep()
            : new RowStep.Copy(promised, highest.Accepted);
    }

    /// <summary>Returns the row to store; null if a replica's answer is not the record that is needed.</summary>
    /// <param name="key">The register.</param>
    /// <param name="copy">The decision.</param>
    /// <param name="reply">The answer to a read after the listing, in its epoch.</param>
    public static AcceptorRow? RowOf(RegisterKey key, RowStep.Copy copy, AcceptorReply reply) =>
        reply is AcceptorReply.Report report && report.AcceptedBallot >= copy.Accepted
        && new ValueChecksum(key).IsIntact(report.Value.Span, report.AcceptedBallot)
            ? new(Ballot.Max(copy.Promised, report.AcceptedBallot), report.AcceptedBallot, report.Value)
            : null;

    private static bool HasRecordOf(AcceptorRow row, AcceptorRow other) =>
        row.Accepted == other.Accepted && row.Value.Span.SequenceEqual(other.Value.Span);
}
