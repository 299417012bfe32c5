using System.Diagnostics;
using CasPaxos.Acceptors;

namespace CasPaxos.Sqlite.Storage;

/// <summary>The mark of this opening (rule 5), as the writer sees it. Not safe for concurrent use.</summary>
internal sealed class OwnMark(AcceptorTables tables)
{
    /// <summary>After such a pause, a change is always followed by a mark at once, so they share a commit.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private (OpeningMark? Mark, bool CoversAll) _pending;
    private (OpeningMark? Mark, bool CoversAll) _durable;
    private long _changedAt;

    /// <summary>The mark. The store must serve.</summary>
    public OpeningMark Value => _pending.Mark ?? throw new InvalidOperationException("The store does not serve.");

    /// <summary>Writes the first mark of the opening.</summary>
    public void Begin(Guid opening) => Write(_pending.Mark ?? new OpeningMark(opening, 1));

    /// <summary>Writes the next mark.</summary>
    public OpeningMark Raise() => Write(Value with { Mark = Value.Mark + 1 });

    /// <summary>Returns a mark that no copy of the store has unless it has all earlier changes too.</summary>
    public OpeningMark Cover() => _pending.CoversAll ? Value : Raise();

    /// <summary>Call it before the commit of a transaction that changes rows, the floors or the ceiling.</summary>
    public void Change()
    {
        var isFirst = Stopwatch.GetElapsedTime(_changedAt) > Pause;
        _changedAt = Stopwatch.GetTimestamp();
        _pending.CoversAll = _pending.Mark != _durable.Mark;
        if (isFirst && _pending.Mark is not null)
        {
            Cover();
        }
    }

    public void Commit() => _durable = _pending;

    public void RollBack() => _pending = _durable;

    private OpeningMark Write(OpeningMark mark)
    {
        tables.WriteOpening(mark);
        _pending = (mark, CoversAll: mark != _durable.Mark);
        return mark;
    }
}
