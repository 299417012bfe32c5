using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Cuts;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Journal;
using CasPaxos.Sqlite.Snapshots;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// The store as its writer sees it. A transaction begins with its first use, and may end without a write. Not safe for
/// concurrent use.
/// </summary>
internal sealed class StoreTransaction : IDisposable
{
    /// <summary>A commit moves a row for so many bytes. Otherwise a few large values would fill the log.</summary>
    private const int BytesPerMove = 1024;

    /// <summary>
    /// A value of this size fills pages by itself. To write it to the recent rows first would only double its bytes.
    /// </summary>
    private const int DirectBytes = 8 * 1024;

    /// <summary>
    /// Such values count for a generation with this part of their size. Otherwise small rows that replace large ones
    /// might never move, and the file would grow.
    /// </summary>
    private const int DirectShare = 8;

    private readonly StoreSession _session;
    private readonly RecentTable _recent;
    private readonly FloorsTable _floors;
    private readonly PromiseMemory _promises;
    private readonly Dictionary<RegisterKey, AcceptorRow?> _changes = [];
    private readonly List<(RegisterKey Key, AcceptorRow Row)> _direct = [];
    private readonly HashSet<RegisterKey> _atOnce = []; // Gain nothing from a wait among the recent rows.
    private readonly LatestKeys _written = new(8192);
    private readonly List<FileSnapshot> _snapshots = [];
    private StoredIdentity _identity;
    private AcceptorState _state;
    private bool _raisesFloors;
    private bool _isWriting;
    private long _entry; // The id of the last entry of recent rows.

    /// <summary>Takes over a session, and reads the recent rows that an earlier process has left.</summary>
    /// <param name="session">The connection of the writer.</param>
    /// <param name="identity">The identity that the store contains.</param>
    /// <param name="options">The sizes of the generations, of the journal, and of the memory for promises.</param>
    /// <exception cref="StoreException">The rows or the floors are damaged.</exception>
    public StoreTransaction(StoreSession session, StoredIdentity identity, SqliteAcceptorOptions options)
    {
        (_session, _identity) = (session, identity);
        (_recent, _floors) = (session.Recent, new FloorsTable(session.Connection));
        var (floors, ceiling) = _floors.Read();
        _state = new StoreState(identity.Incarnation, identity.Configuration, floors).Of(row: null);
        _promises = PromiseMemory.Open(ceiling, options.Memory.Promises);
        Mark = new OwnMark(session.Acceptor);
        Recent = new RecentRows(_identity, _state);
        Journal = new StoreJournal(session.Journal.ReadEnd(), options.JournalBytesMin);
        (var rows, _entry) = _recent.ReadAll(Journal.Add);
        Recent.Add(rows, _identity, _state, ceiling);
        Mover = new RecentMover(session, Recent, options.GenerationBytes);
        Mover.Commit(_entry, isHurried: true);

        // The ids are the positions of the journal. With the clock, even a store that was put back repeats none.
        _entry = Math.Max(Journal.LastCommit, Ballot.CounterAt(TimeProvider.System.GetUtcNow()));
    }

    /// <summary>Names the changed keys. It changes with each commit.</summary>
    public StoreJournal Journal { get; }

    public CommittedRows Committed { get; } = new();

    public JournalTable JournalTable => _session.Journal;

    /// <summary>Decides about copies of rows that this store has missed.</summary>
    public Installs Installs { get; } = new(Guid.NewGuid(), cells: 16_384);

    /// <summary>The recent rows. They change with each commit.</summary>
    public RecentRows Recent { get; }

    /// <summary>The mark of this opening.</summary>
    public OwnMark Mark { get; }

    /// <summary>The openings of the store.</summary>
    public AcceptorTables Acceptor => _session.Acceptor;

    public RegisterTable Registers => _session.Registers;

    public RecentMover Mover { get; }

    /// <summary>True if a row's page will probably have left the cache before a move.</summary>
    public bool IsCold { get; set; }

    public Connection Connection => _session.Connection;

    /// <summary>The floors, with the changes of this transaction.</summary>
    public Floors Floors => new(_state.Floor, _state.VersionFloor);

    /// <summary>The acceptor's identity, with its configuration.</summary>
    public StoredIdentity Identity => _identity;

    /// <summary>True if the transaction changes rows, the floors or the ceiling.</summary>
    public bool HasChanges => _changes.Count > 0 || ChangesFloors;

    /// <summary>True if all that the transaction has seen so far is durable.</summary>
    public bool IsClean => !_isWriting && !HasChanges;

    /// <summary>
    /// Makes the commit move so many recent rows, and begin a generation if none is left. It must be writing.
    /// </summary>
    public int HurriedRows { get; set; }

    private bool ChangesFloors => _raisesFloors || _promises.Ceiling != Recent.Ceiling;

    /// <summary>Sets the floors.</summary>
    public void Write(Floors floors)
    {
        _raisesFloors |= floors != Floors;
        _state = _state with { Floor = floors.Ballot, VersionFloor = floors.Version };
    }

    /// <summary>Writes the identity.</summary>
    /// <param name="identity">The identity.</param>
    /// <param name="putBack">Why the store never serves again; null if there is no reason.</param>
    public void Write(StoredIdentity identity, string? putBack)
    {
        _session.Acceptor.WriteIdentity(identity, putBack);
        _identity = identity;
        _state = new StoreState(identity.Incarnation, identity.Configuration, Floors).Of(row: null);
    }

    /// <summary>
    /// Decides a prepare, an accept or an erasure, after all earlier ones (rule 2). Keep the reply back until
    /// <see cref="Commit"/> or <see cref="KeepPromises"/>.
    /// </summary>
    /// <param name="key">The register.</param>
    /// <param name="request">The request. Its value must stay as it is until the transaction ends.</param>
    /// <param name="now">The clock, as a counter of ballots.</param>
    public AcceptorReply Decide(RegisterKey key, AcceptorRequest request, long now)
    {
        // An accept looks at the stored value only to recognise its own repetition.
        var row = Find(key, valueOnlyOf: (request as AcceptorRequest.Accept)?.Ballot);
        var (reply, persist) = _promises.Decide(key, _state.For(key, row), request, now);
        if (persist is { } next)
        {
            // Restored rows share pages. A cold row that rarely changes would have to be read again for its move.
            var isRare = IsCold && _written.Add(key) && Recent.FindGenerations(key) is (false, false);
            Change(key, row, next.Row, atOnce: isRare || next.Accepted == FirstLoad.LowestBallot);
            Write(new Floors(next.Floor, next.VersionFloor));
        }

        return reply;
    }

    /// <summary>Stores the copy of a chosen row, unless <see cref="Installs"/> refuses it (rule 44).</summary>
    public bool Install(long epoch, InstallTicket ticket, CopiedRow copy)
    {
        var row = Find(copy.Key, valueOnlyOf: Ballot.Zero);
        if (Installs.Decide(_state.For(copy.Key, row), epoch, ticket, copy) is not { } installed)
        {
            return false;
        }

        Change(copy.Key, row, installed, atOnce: row is null || IsCold);
        return true;
    }

    /// <summary>Gives a snapshot the old rows of all later changes, until it ends (rule 33).</summary>
    public void SaveRowsFor(FileSnapshot snapshot) => _snapshots.Add(snapshot);

    /// <summary>Reads a whole row as it was before this transaction; null if there is none.</summary>
    public AcceptorRow? ReadCommitted(RegisterKey key) =>
        Recent.TryFind(key, out var row) ? row : _session.Registers.Read(key);

    /// <summary>Makes the decisions so far final. The transaction must be <see cref="IsClean"/>.</summary>
    public void KeepPromises() => _promises.Commit();

    /// <summary>Call it before a write to a table.</summary>
    public void BeginWriting()
    {
        if (!_isWriting)
        {
            _session.RollBack(); // If a reader becomes a writer, SQLite does not wait for the lock.
            _session.Begin();
            _isWriting = true;
        }
    }

    /// <summary>Makes all changes durable, and shows them to the readers.</summary>
    public void Commit()
    {
        var isHurried = HurriedRows > 0;
        if (HasChanges)
        {
            WriteChanges();
        }
        else if (isHurried)
        {
            Mover.Move(HurriedRows, isHurried);
        }

        if (_isWriting)
        {
            CommitSession();

            // Whoever finds a key in the journal then finds its row too.
            Recent.Add(_changes, _identity, _state, _promises.Ceiling);
            if (_changes.Count + _direct.Count > 0)
            {
                Journal.Add(_entry, ListChanges());
                StoreTelemetry.Written(_changes.Count + _direct.Count);
            }

            if (IsCold)
            {
                _direct.ForEach(one => Committed.Add(_state.Epoch, one.Key, one.Row.Accepted));
            }
        }

        _promises.Commit();
        Mark.Commit();
        End();
        Mover.Commit(_entry, isHurried);
    }

    /// <summary>Undoes all changes of the transaction.</summary>
    public void RollBack()
    {
        (_identity, _state) = (Recent.Identity, Recent.State);
        _promises.RollBack();
        Journal.RollBack();
        Mover.RollBack();
        Mark.RollBack();
        End();
    }

    /// <summary>Moves all recent rows into the tables, so that the next opening need not read them.</summary>
    public void MoveAll()
    {
        for (var generation = 0; generation < 2; generation++)
        {
            _session.Begin();
            Mover.Move(int.MaxValue, isHurried: true);
            CommitSession();
            Mover.Commit(_entry, isHurried: true);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _session.Dispose();

    /// <summary>The recent rows outlive the request, and so need bytes of their own (rule 23).</summary>
    private static AcceptorRow Copy(AcceptorRow row) => row with { Value = row.Value.ToArray() };

    private AcceptorRow? Find(RegisterKey key, Ballot? valueOnlyOf)
    {
        if (_changes.TryGetValue(key, out var row) || Recent.TryFind(key, out row))
        {
            return row;
        }

        _session.BeginReading();
        return _session.Registers.Read(key, valueOnlyOf);
    }

    private void Change(RegisterKey key, AcceptorRow? before, AcceptorRow? after, bool atOnce)
    {
        for (var i = _snapshots.Count - 1; i >= 0 && Hold.MustSave(before, after); i--)
        {
            if (!_snapshots[i].Save(key, this))
            {
                _snapshots.RemoveAt(i);
            }
        }

        _ = atOnce && _atOnce.Add(key);
        _changes[key] = after is null || IsDirect(key, after) ? after : Copy(after);
        if (after is null)
        {
            Installs.OnErased(key);
        }
    }

    private bool IsDirect(RegisterKey key, AcceptorRow row) =>
        row.Value.Length >= DirectBytes || _atOnce.Contains(key);

    private IEnumerable<CopiedRow> ListChanges() => _changes
        .Where(static change => !ReferenceEquals(change.Value, RecentRows.InTable))
        .Select(static change => new CopiedRow(change.Key, change.Value?.Accepted ?? Ballot.Zero))
        .Concat(_direct.Select(static large => new CopiedRow(large.Key, large.Row.Accepted)));

    private void CommitSession()
    {
        Journal.Store(_session.Journal, leaving: Mover.OldEntries.After);
        _session.Commit();
        Journal.Commit();
    }

    private void End()
    {
        _changes.Clear();
        _direct.Clear();
        _atOnce.Clear();
        (_isWriting, _raisesFloors, HurriedRows) = (false, false, 0);
        _session.RollBack();
    }

    private void WriteChanges()
    {
        BeginWriting();
        Mark.Change();
        if (ChangesFloors)
        {
            _floors.Write(Floors, _promises.Ceiling);
        }

        TakeDirectRows();
        var hasRows = _changes.Count + _direct.Count > 0;
        var bytes = hasRows ? _recent.Add(++_entry, _changes, _direct, Recent) : 0;
        bytes += _direct.Sum(static large => large.Row.Value.Length / DirectShare);

        // With twice as many rows as were written, the move ends when the young generation is full.
        Mover.Grow(bytes);
        if (Mover.IsMoving || HurriedRows > 0)
        {
            var rows = Math.Max(2 * (_changes.Count + _direct.Count), bytes / BytesPerMove);
            Mover.Move(HurriedRows + rows, isHurried: HurriedRows > 0);
        }

        foreach (var (key, row) in _direct)
        {
            _session.Registers.Write(key, row); // After the move, which may write an older row of the key.
        }
    }

    /// <summary>Separates the rows that go into their table at once.</summary>
    /// <remarks>
    /// Readers see the table a moment before <see cref="Recent"/> learns of the commit. No reader may show the new row
    /// while a later one could still get an older row or epoch from there. So the row must have no recent version, or
    /// one in the old generation, which all current readers have found. A bare promise needs the newest floors.
    /// </remarks>
    private void TakeDirectRows()
    {
        foreach (var (key, row) in _changes)
        {
            if (row is not null && IsDirect(key, row))
            {
                _direct.Add((key, row));
            }
        }

        _direct.RemoveAll(large =>
        {
            var (isYoung, isOld) = Recent.FindGenerations(large.Key);
            var isLogged = (isYoung && !isOld) || _state.Epoch != Recent.State.Epoch || large.Row.Accepted.IsZero;
            _changes.Remove(large.Key);
            if (isLogged || isOld)
            {
                _changes[large.Key] = isLogged ? Copy(large.Row) : RecentRows.InTable;
            }

            return isLogged;
        });
    }
}
