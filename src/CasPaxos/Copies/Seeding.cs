using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Copies;

/// <summary>
/// Finds out whether a change has given its new node all rows of one peer. The node then continues in the journal of
/// that peer, and need not compare all rows with it (rule M20). In any doubt, there is no position.
/// </summary>
/// <param name="epoch">The joint epoch, which also stands for the new node.</param>
/// <param name="source">The slot of the peer.</param>
/// <param name="position">The end of its journal before it has listed its first page.</param>
internal sealed class Seeding(long epoch, int source, long position)
{
    /// <summary>With more, the new node is in trouble, and the list would only grow.</summary>
    private const int UnconfirmedMax = 1000;

    private List<CopiedRow> _unconfirmed = [];
    private RegisterKey? _through;

    public int Source => source;

    /// <summary>The listed rows that the new node may still lack, in the order of their keys.</summary>
    public IReadOnlyList<CopiedRow> Unconfirmed => _unconfirmed;

    /// <summary>True if the pages have shown all rows of the peer.</summary>
    public bool IsListed { get; private set; }

    /// <summary>The position up to which the new node has passed the peer's journal; null if none is proven.</summary>
    public long? Position => IsListed && _unconfirmed.Count == 0 ? position : null;

    /// <summary>Adds the page that the peer has listed for a step. A step may be repeated.</summary>
    /// <param name="step">The step, which is listed.</param>
    /// <param name="rows">The rows of the page, without their values.</param>
    /// <param name="isLast">True if the peer has no further rows.</param>
    /// <returns>False if the page does not count, for example because another process took the step before.</returns>
    public bool TryAdd(ChangeStep step, IReadOnlyList<CopiedRow> rows, bool isLast)
    {
        var leavesGap = step.After is not null && !(step.After <= _through);
        var isShort = !isLast && !(rows[^1].Key >= step.Through);
        if (step.Configuration.Epoch != epoch || leavesGap || isShort || _unconfirmed.Count > UnconfirmedMax)
        {
            return false;
        }

        _unconfirmed.RemoveAll(row => !(row.Key <= step.After));
        _unconfirmed.AddRange(rows.Where(row =>
            !(row.Key > step.Through) && !row.Accepted.IsZero && !step.Configuration.IsLeftover(row.Key, source)));
        (_through, IsListed) = (step.Through, step.Through is null);
        return true;
    }

    /// <summary>Takes rows that the new node holds, in the order of their keys.</summary>
    public void Confirm(IEnumerable<CopiedRow> held) => _unconfirmed = CopyChoice.ExceptHeld(_unconfirmed, held);
}
