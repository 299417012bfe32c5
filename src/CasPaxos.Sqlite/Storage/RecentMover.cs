using CasPaxos.Acceptors;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Moves the old generation of <see cref="RecentRows"/> into the table, a few rows with each commit, and then removes
/// its entries. Only the writer uses it.
/// </summary>
internal sealed class RecentMover(StoreSession session, RecentRows recent, int generationBytes)
{
    private KeyValuePair<RegisterKey, AcceptorRow?>[] _old = [];
    private long _oldEntry; // The id of the last entry of the old generation.
    private Progress _done;
    private Progress _next; // With the open transaction.

    /// <summary>The rows that are not in the table yet, in the order of their moves.</summary>
    public ArraySegment<KeyValuePair<RegisterKey, AcceptorRow?>> Unmoved =>
        new(_old, _done.Moved, _old.Length - _done.Moved);

    /// <summary>True from shortly before the first of these moves.</summary>
    public bool MovesSoon => _next.Bytes >= generationBytes * 0.4 || _next.Moved > 0;

    /// <summary>Rows that change again need not move. So moves begin when the young generation is half full.</summary>
    public bool IsMoving => _next.Bytes >= generationBytes / 2;

    /// <summary>The ids of the entries that are removed after the last move.</summary>
    public (long After, long Through) OldEntries => (_next.Removed, _oldEntry);

    /// <summary>True to put that removal off, because their pages are not cached yet.</summary>
    public bool KeepsEntries { get; set; }

    /// <summary>Counts bytes for the young generation.</summary>
    public void Grow(int bytes) => _next.Bytes += bytes;

    /// <summary>Returns the keys that the next <see cref="Move"/> will probably write.</summary>
    public List<RegisterKey> ListNextMoves(int most) =>
        [.. Unmoved.Select(static row => row.Key).Where(MustMove).Take(most)];

    /// <summary>Writes rows of the old generation into the table. Removes its entries after the last row.</summary>
    public void Move(int most, bool isHurried)
    {
        for (; _next.Moved < _old.Length && most > 0; _next.Moved++)
        {
            var (key, row) = _old[_next.Moved];
            if (MustMove(key))
            {
                session.Registers.Write(key, row);
                most--;
            }
        }

        // A generation of only large rows has entries, but nothing to move.
        var mayWait = KeepsEntries && !isHurried && _next.Bytes < 3.0 * generationBytes;
        if (_next.Moved == _old.Length && _oldEntry > _next.Removed && !mayWait)
        {
            session.Recent.RemoveThrough(_next.Removed = _oldEntry);
        }
    }

    /// <summary>Call it when the recent rows have the changes of a commit. It may begin a generation.</summary>
    /// <param name="lastEntry">The id of the last entry.</param>
    /// <param name="isHurried">True to begin one although the young one is not full.</param>
    public void Commit(long lastEntry, bool isHurried)
    {
        if ((isHurried || _next.Bytes >= generationBytes) && _next.Moved == _old.Length && _next.Removed >= _oldEntry)
        {
            (_old, _oldEntry, _next) = (recent.BeginGeneration(), lastEntry, _next with { Moved = 0, Bytes = 0 });
        }

        _done = _next;
    }

    public void RollBack() => _next = _done;

    private bool MustMove(RegisterKey key) =>
        recent.FindGenerations(key) is (var isYoung, IsOld: true) && (!isYoung || recent.MovesAll);

    /// <param name="Moved">How many rows of the old generation are in the table.</param>
    /// <param name="Removed">The entries up to this id are gone.</param>
    /// <param name="Bytes">The size of the young generation.</param>
    private record struct Progress(int Moved, long Removed, long Bytes);
}
