using CasPaxos.Sqlite.Journal;

namespace CasPaxos.Sqlite.Storage;

/// <summary>A connection to the store with its prepared statements. Not safe for concurrent use.</summary>
internal sealed class StoreSession : IDisposable
{
    private readonly Statement _begin;
    private readonly Statement _beginToWrite;
    private readonly Statement _commit;
    private readonly Statement _rollBack;

    /// <summary>Takes over a connection. Closes it if the statements cannot be prepared.</summary>
    /// <exception cref="StoreException">The file does not have the expected tables.</exception>
    public StoreSession(Connection connection)
    {
        Connection = connection;
        try
        {
            _begin = connection.Prepare("BEGIN");
            _beginToWrite = connection.Prepare("BEGIN IMMEDIATE");
            _commit = connection.Prepare("COMMIT");
            _rollBack = connection.Prepare("ROLLBACK");
            Registers = new RegisterTable(connection);
            Acceptor = new AcceptorTables(connection);
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    public Connection Connection { get; }

    /// <summary>The rows of the registers, except for the recent ones.</summary>
    public RegisterTable Registers { get; }

    /// <summary>The acceptor's identity and its openings.</summary>
    public AcceptorTables Acceptor { get; }

    /// <summary>The journal. Its statements are prepared at the first use, because most sessions need none.</summary>
    public JournalTable Journal => field ??= new JournalTable(Connection);

    /// <summary>The log of changed rows. Its statements are prepared at the first use too.</summary>
    public RecentTable Recent => field ??= new RecentTable(Connection);

    /// <summary>Begins a transaction that writes.</summary>
    public void Begin() => _beginToWrite.Run();

    /// <summary>Begins a transaction that reads, unless one is open. Its statements then share their locks.</summary>
    public void BeginReading()
    {
        if (Connection.IsIdle)
        {
            _begin.Run();
        }
    }

    /// <summary>Makes all writes since <see cref="Begin"/> durable.</summary>
    public void Commit() => _commit.Run();

    /// <summary>Undoes all writes since <see cref="Begin"/>. Has no effect outside a transaction.</summary>
    public void RollBack()
    {
        if (!Connection.IsIdle)
        {
            _rollBack.Run();
        }
    }

    /// <summary>Reads from one snapshot, which is not older than this call.</summary>
    public T Read<T>(Func<StoreSession, T> read)
    {
        _begin.Run();
        try
        {
            return read(this);
        }
        finally
        {
            RollBack();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => Connection.Dispose();
}
