using System.Data;
using System.Data.Common;
using System.Globalization;

namespace CasPaxos.AdoNet;

/// <summary>What differs between database products. <see cref="SqlTables"/> names the parameters.</summary>
internal abstract class SqlDialect
{
    /// <summary>Selects 1 if the head or a register has a row, and otherwise 0.</summary>
    public const string AnyRows =
        "SELECT CASE WHEN EXISTS (SELECT 1 FROM caspaxos_head) OR EXISTS (SELECT 1 FROM caspaxos_register) " +
        "THEN 1 ELSE 0 END";

    /// <summary>The columns of every read, up to the record. The row with the empty key carries the head.</summary>
    private const string Columns =
        "h.generation, h.mark, CASE WHEN r.register_key = @none AND h.generation <> @known THEN h.state END, " +
        "r.register_key, r.stamp, r.ballots";

    /// <summary>Begins the address of a replica, and names the folder of its script.</summary>
    public abstract string Scheme { get; }

    public abstract string Product { get; }

    /// <summary>The keyword of a connection string that names the file of a trusted certificate.</summary>
    public abstract string AuthorityKeyword { get; }

    /// <summary>The isolation level with which all reads of a transaction see the moment of its first one.</summary>
    public abstract IsolationLevel SnapshotLevel { get; }

    /// <summary>True if a reader can see a commit before it is on disk.</summary>
    public abstract bool ShowsCommitsEarly { get; }

    /// <summary>How long a statement waits for a lock.</summary>
    public abstract TimeSpan LockTimeout { get; }

    /// <summary>Creates the missing tables.</summary>
    public string Schema
    {
        get
        {
            using var script = new StreamReader(
                typeof(SqlDialect).Assembly.GetManifestResourceStream($"sql/{Scheme}/schema.sql")!);
            return script.ReadToEnd();
        }
    }

    /// <summary>Inserts the head and the row with the empty key together.</summary>
    public abstract string CreateHead { get; }

    /// <summary>Raises the mark in the head and in the row with the empty key, within one generation.</summary>
    public abstract string RaiseMark { get; }

    /// <summary>Stores the mark of another replica, unless a greater one is stored.</summary>
    public abstract string Hear { get; }

    /// <summary>Makes one small commit.</summary>
    public abstract string Flush { get; }

    /// <summary>Ends a transaction that an error has left open.</summary>
    public abstract string Rollback { get; }

    /// <summary>Selects the names of the database's tables.</summary>
    public abstract string TableNames { get; }

    /// <summary>Selects the marks of another replica.</summary>
    /// <remarks>Options of the drivers turn any 16 bytes into a GUID, in various orders. So it adds a byte.</remarks>
    public virtual string Recall =>
        "SELECT CAST(opening AS BINARY(17)), mark FROM caspaxos_mark WHERE incarnation = @incarnation";

    /// <summary>Like <see cref="Read"/> of one key, but through the view for clients.</summary>
    public virtual string ReadMembership =>
        "SELECT generation, mark, state, register_key, stamp, ballots, record FROM caspaxos_membership " +
        "WHERE register_key IN (@none, @k0)";

    /// <summary>
    /// Begins each command. It fails unless the server has this signature, and then the rest of the command does not
    /// run. It selects the server's present <see cref="ServerSignature.Run"/>.
    /// </summary>
    /// <remarks>
    /// It is a statement of its own, because a standby repeats the statements that write, and has other settings.
    /// </remarks>
    public abstract string Check(ServerSignature server);

    /// <summary>Selects the rows of so many keys.</summary>
    public string Read(int keys, bool withValues = true) => Select(
        ColumnsOf(withValues),
        $"r.register_key IN (@none{Each(keys, "", static i => $", @k{i}")})",
        limit: null);

    /// <summary>Selects the first rows of a range, and the row with the empty key before them.</summary>
    public string Scan(int limit, bool withValues) => Select(
        ColumnsOf(withValues),
        "(r.register_key = @none OR " +
        "(r.register_key > @after AND r.register_key >= @first AND r.register_key <= @last))",
        limit + 1);

    /// <summary>Stores all rows or none. It fails with a conflict if a condition does not hold.</summary>
    public abstract string Write(int rows);

    /// <summary>Replaces the head if it is unchanged, and then deletes the rows that have their stamps.</summary>
    public abstract string ReplaceHead(int erased);

    /// <summary>Gives the head and the registers another prefix than <c>caspaxos</c>, in one step.</summary>
    public abstract string Rename(string prefix);

    /// <summary>True if a conditional command that has not failed did everything that it was meant to do.</summary>
    public abstract bool IsApplied(int rowsAffected, int rowsMeant);

    /// <summary>True if an error only says that another writer was faster.</summary>
    public abstract bool IsConflict(int error);

    /// <summary>True if an error says that a table or a log cannot grow.</summary>
    public abstract bool IsFull(int error);

    /// <summary>True if an error says that a statement has waited for <see cref="LockTimeout"/>.</summary>
    public abstract bool IsLockTimeout(int error);

    /// <summary>True if an error says that the server or the login may have no further connection.</summary>
    public abstract bool IsCrowded(int error);

    /// <summary>True if an error proves that the statement was rolled back.</summary>
    public abstract bool IsRolledBack(int error);

    /// <summary>True if an error says that the server works, but refuses the login or the database.</summary>
    public abstract bool IsRefusal(int error);

    /// <summary>Returns a key as it is stored. The order of keys stays.</summary>
    public virtual byte[] ToStored(byte[] key) => key;

    /// <summary>Undoes <see cref="ToStored"/>.</summary>
    public virtual byte[] FromStored(byte[] key) => key;

    /// <summary>Adjusts a parameter with bytes to the driver.</summary>
    public virtual void Fit(DbParameter parameter, int bytes)
    {
    }

    /// <summary>Returns the server and the database that settings name, such as <c>db0:3306/app</c>.</summary>
    /// <exception cref="ArgumentException">They name none, or several. The message completes a sentence.</exception>
    public abstract string Locate(DbConnectionStringBuilder settings);

    /// <summary>Turns off what the driver would do unnoticed, and a replica cannot allow.</summary>
    /// <param name="settings">The settings.</param>
    /// <param name="isBorrowed">True if they are those of a data source, so that a change has no effect.</param>
    /// <exception cref="ArgumentException">The data source is unsuitable. The message completes a sentence.</exception>
    public abstract void Secure(DbConnectionStringBuilder settings, bool isBorrowed);

    /// <summary>Undoes <see cref="Locate"/>: points settings at another database.</summary>
    /// <returns>False if the text names none.</returns>
    public abstract bool TryPoint(DbConnectionStringBuilder settings, string location);

    /// <summary>Gives a new connection the settings that the statements rely on.</summary>
    /// <returns>The statement that gives it its former settings again.</returns>
    public abstract Task<string> SetUpAsync(SqlConnectionUse connection);

    /// <summary>Examines the server and the database, in one command.</summary>
    public abstract Task<SqlServerState> ExamineAsync(SqlConnectionUse connection);

    /// <summary>
    /// Selects from the head and the registers, as of one moment. With a limit, in the order of keys.
    /// </summary>
    protected abstract string Select(string columns, string condition, int? limit);

    protected static string Each(int count, string separator, Func<string, string> text) =>
        string.Join(separator, Enumerable.Range(0, count).Select(i => text(Number(i))));

    protected static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    protected static string TextOf(DbConnectionStringBuilder settings, string keyword) =>
        settings.TryGetValue(keyword, out var value) ? Convert.ToString(value, CultureInfo.InvariantCulture)! : "";

    private static string ColumnsOf(bool withValues) => withValues ? $"{Columns}, r.record" : Columns;
}
