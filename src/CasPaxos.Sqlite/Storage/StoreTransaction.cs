using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Sqlite.Storage;

/// <summary>The store as its writer sees it. Not safe for concurrent use.</summary>
internal sealed class StoreTransaction : IDisposable
{
    /// <summary>A commit moves a row for so many bytes. Otherwise a few large values would fill the log.</summary>
    private const int BytesPerMove = 1024;

    private readonly StoreSession _session;
    private readonly RecentTable _recent;
    private readonly int _generationBytes;
    private readonly Dictionary<RegisterKey, AcceptorRow?> _changes = [];
    private StoredIdentity _identity;
    private AcceptorState _state;
    private long _entry; // The id of the last entry of recent rows.
    private long _oldEntry; // The id of the last entry of the old generation.
    private long _bytes; // The size of the entries of the young generation.
    private KeyValuePair<RegisterKey, AcceptorRow?>[] _old = []; // The rows of the old generation, to be moved.
    private int _moved; // How many of them are in the table.

    /// <summary>Takes over a session, and reads the recent rows that an earlier process has left.</summary>
    /// <param name="session">The connection of the writer.</param>
    /// <param name="identity">The identity that the store contains.</param>
    /// <param name="generationBytes">When the entries of a generation have this size, the next one begins.</param>
    /// <exception cref="StoreException">The rows or the floors are damaged.</exception>
    public StoreTransaction(StoreSession session, StoredIdentity identity, int generationBytes)
    {
        (_session, _generationBytes) = (session, generationBytes);
        _recent = new RecentTable(session.Connection);
        _identity = identity;
        _state = new StoreState(identity.Incarnation, identity.Configuration, session.Acceptor.ReadFloors())
            .Of(row: null);
        Recent = new RecentRows(_identity, _state);
        (var rows, _entry) = _recent.ReadAll();
        Recent.Add(rows, _identity, _state);
        BeginGeneration();
    }

    /// <summary>The recent rows. They change with each commit.</summary>
    public RecentRows Recent { get; }

    /// <summary>The openings of the store.</summary>
    public AcceptorTables Acceptor => _session.Acceptor;

    public Connection Connection => _session.Connection;

    /// <summary>The epoch and the floors: the state of a register that has no row.</summary>
    public AcceptorState State => _state;

    /// <summary>The acceptor's identity, with its configuration.</summary>
    public StoredIdentity Identity => _identity;

    /// <summary>Writes the floors, if they have changed.</summary>
    public void Write(Floors floors)
    {
        if (floors != new Floors(_state.Floor, _state.VersionFloor))
        {
            _session.Acceptor.WriteFloors(floors);
            _state = _state with { Floor = floors.Ballot, VersionFloor = floors.Version };
        }
    }

    /// <summary>Writes the identity.</summary>
    /// <param name="identity">The identity.</param>
    /// <param name="putBack">Why the store never serves again; null if there is no reason.</param>
    public void Write(StoredIdentity identity, string? putBack)
    {
        _session.Acceptor.WriteIdentity(identity, putBack);
        _identity = identity;
        _state = new StoreState(
            identity.Incarnation, identity.Configuration, new Floors(_state.Floor, _state.VersionFloor)).Of(row: null);
    }

    /// <inheritdoc cref="RegisterTable.Read"/>
    public AcceptorRow? Read(RegisterKey key) =>
        _changes.TryGetValue(key, out var row) || Recent.TryFind(key, out row) ? row : _session.Registers.Read(key);

    /// <summary>Writes a whole row (rule 4), or deletes it. Copies its value.</summary>
    /// <param name="key">The register.</param>
    /// <param name="row">The row; null to delete it.</param>
    public void Write(RegisterKey key, AcceptorRow? row) =>
        _changes[key] = row is null ? null : row with { Value = row.Value.ToArray() };

    /// <summary>Begins a transaction.</summary>
    public void Begin() => _session.Begin();

    /// <summary>Makes all changes since <see cref="Begin"/> durable, and shows them to the readers.</summary>
    public void Commit()
    {
        var (moved, bytes) = (_moved, 0);
        if (_changes.Count > 0)
        {
            bytes = _recent.Add(++_entry, _changes, Recent);

            // Rows that change again need not move. So the move begins when the young generation is half full. With
            // twice as many rows as were written, it ends when that generation is full.
            if (_bytes + bytes >= _generationBytes / 2)
            {
                moved = Move(Math.Max(2 * _changes.Count, bytes / BytesPerMove));
            }
        }

        _session.Commit();
        Recent.Add(_changes, _identity, _state);
        _changes.Clear();
        (_moved, _bytes) = (moved, _bytes + bytes);
        if (_bytes >= _generationBytes && _moved == _old.Length)
        {
            BeginGeneration();
        }
    }

    /// <summary>Undoes all changes since <see cref="Begin"/>. Has no effect outside a transaction.</summary>
    public void RollBack()
    {
        _changes.Clear();
        (_identity, _state) = (Recent.Identity, Recent.State);
        _session.RollBack();
    }

    /// <summary>
    /// Moves all recent rows into the table, so that other programs find all registers there after the store is closed.
    /// </summary>
    public void MoveAll()
    {
        for (var generation = 0; generation < 2; generation++)
        {
            _session.Begin();
            _moved = Move(int.MaxValue);
            _session.Commit();
            BeginGeneration();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _session.Dispose();

    private void BeginGeneration()
    {
        _old = Recent.BeginGeneration();
        (_moved, _oldEntry, _bytes) = (0, _entry, 0);
    }

    /// <summary>Writes rows of the old generation into the table. Removes its entries after the last row.</summary>
    /// <returns>How many rows of the generation are in the table after the commit.</returns>
    private int Move(int most)
    {
        var moved = _moved;
        for (; moved < _old.Length && most > 0; moved++)
        {
            var (key, row) = _old[moved];
            if (!Recent.IsYoung(key))
            {
                _session.Registers.Write(key, row);
                most--;
            }
        }

        if (moved == _old.Length && moved > _moved)
        {
            _recent.RemoveThrough(_oldEntry);
        }

        return moved;
    }
}
