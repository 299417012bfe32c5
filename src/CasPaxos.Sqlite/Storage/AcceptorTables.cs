using System.IO.Hashing;
using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// The acceptor's identity, and the marks of its own and other openings. Reads and writes over one connection.
/// </summary>
internal sealed class AcceptorTables(Connection connection)
{
    /// <summary>The format that this library writes.</summary>
    public const int FormatVersion = 6;

    /// <summary>All tables except those of the registers, without the additions of <see cref="StoreFormat"/>.</summary>
    public const string Schema = """
        CREATE TABLE identity (
            format_version INTEGER NOT NULL,
            complete       INTEGER NOT NULL, -- 0 until every slot of the init has its identity.
            cluster_id     BLOB    NOT NULL,
            incarnation    BLOB    NOT NULL,
            configuration  TEXT,             -- The newest one, as JSON. Null until a new store joins the cluster.
            put_back       TEXT,             -- Why this store never serves again.
            checksum       INTEGER NOT NULL
        );
        CREATE TABLE floors (
            floor_counter  INTEGER NOT NULL, -- The greatest ballot that was ever erased.
            floor_proposer BLOB    NOT NULL,
            version_floor  INTEGER NOT NULL, -- The greatest version of a deleted register that was ever erased.
            checksum       INTEGER NOT NULL
        );
        CREATE TABLE opening (          -- The openings in which this store has served.
            id   BLOB    NOT NULL PRIMARY KEY,
            mark INTEGER NOT NULL
        ) WITHOUT ROWID;
        CREATE TABLE heard (            -- How far the other slots had come in their openings.
            incarnation BLOB    NOT NULL,
            opening     BLOB    NOT NULL,
            mark        INTEGER NOT NULL,
            PRIMARY KEY (incarnation, opening)
        ) WITHOUT ROWID;
        """;

    private const string IdentityColumns = """
        format_version, complete, cluster_id, incarnation, configuration, put_back, checksum
        """;

    private readonly Statement _identity = connection.Prepare($"SELECT {IdentityColumns} FROM identity");
    private readonly Statement _writeIdentity = connection.Prepare(
        $"REPLACE INTO identity (rowid, {IdentityColumns}) VALUES (1, ?1, ?2, ?3, ?4, ?5, ?6, ?7)");

    private readonly Statement _openings = connection.Prepare("SELECT id, mark FROM opening");
    private readonly Statement _writeOpening = connection.Prepare("REPLACE INTO opening (id, mark) VALUES (?1, ?2)");
    private readonly Statement _heard = connection.Prepare("SELECT opening, mark FROM heard WHERE incarnation = ?1");
    private readonly Statement _writeHeard = connection.Prepare(
        "REPLACE INTO heard (incarnation, opening, mark) VALUES (?1, ?2, ?3)");

    /// <summary>
    /// Reads the identity, and the reason why the store never serves again (null if there is none).
    /// </summary>
    /// <exception cref="StoreException">The row is missing or damaged.</exception>
    public (StoredIdentity Identity, string? PutBack) ReadIdentity()
    {
        try
        {
            if (!_identity.Step())
            {
                throw Damaged("the identity");
            }

            var version = _identity.Number(0);
            if (!StoreFormat.IsKnown(version))
            {
                return (new StoredIdentity { Unreadable = StoreFormat.Describe(version) }, null);
            }

            var (configuration, putBack) = (_identity.Text(4), _identity.Text(5));
            var identity = new StoredIdentity
            {
                Complete = _identity.Number(1) != 0,
                ClusterId = _identity.Id(2),
                Incarnation = _identity.Id(3),
            };
            return (
                Verify(identity, configuration, putBack, _identity.Number(6)) ?? throw Damaged("the identity"),
                putBack);
        }
        finally
        {
            _identity.Reset();
        }
    }

    /// <summary>Writes the identity.</summary>
    public void WriteIdentity(StoredIdentity identity, string? putBack)
    {
        var configuration = identity.Configuration is { } known
            ? Encoding.UTF8.GetString(ConfigurationCodec.Encode(new ConfigurationRecord(known)))
            : null;
        _writeIdentity
            .Bind(1, FormatVersion).Bind(2, identity.Complete ? 1 : 0).Bind(3, identity.ClusterId)
            .Bind(4, identity.Incarnation).Bind(5, configuration).Bind(6, putBack)
            .Bind(7, ChecksumOf(identity, configuration, putBack))
            .Run();
    }

    /// <summary>Reads the marks of the store's own openings.</summary>
    public IReadOnlyList<OpeningMark> ReadOpenings() => ReadMarks(_openings);

    /// <summary>Writes the mark of one of the store's own openings.</summary>
    public void WriteOpening(OpeningMark mark) => _writeOpening.Bind(1, mark.Opening).Bind(2, mark.Mark).Run();

    /// <summary>Reads the marks of another slot that the store knows.</summary>
    public IReadOnlyList<OpeningMark> ReadHeard(Guid other) => ReadMarks(_heard.Bind(1, other));

    /// <summary>Writes a mark of another slot.</summary>
    public void WriteHeard(Guid other, OpeningMark mark) =>
        _writeHeard.Bind(1, other).Bind(2, mark.Opening).Bind(3, mark.Mark).Run();

    /// <summary>Returns true if the store has served with a <see cref="StoreOrigin"/> beside it.</summary>
    public bool HadOriginNote() => ReadHeard(Guid.Empty).Count > 0;

    /// <summary>Records this as a mark of an incarnation that no slot has, so that the format stays the same.</summary>
    public void WriteHadOriginNote() => WriteHeard(Guid.Empty, default);

    private static List<OpeningMark> ReadMarks(Statement statement)
    {
        var marks = new List<OpeningMark>();
        try
        {
            while (statement.Step())
            {
                marks.Add(new OpeningMark(statement.Id(0), statement.Number(1)));
            }
        }
        finally
        {
            statement.Reset();
        }

        return marks;
    }

    public static StoreException Damaged(string what) =>
        StoreException.Damaged($"{what} of the acceptor cannot be read.");

    /// <summary>Completes an identity from the other columns of its row; null if the row is damaged.</summary>
    /// <exception cref="StoreException">The configuration has an unknown format.</exception>
    public static StoredIdentity? Verify(StoredIdentity ids, string? configuration, string? putBack, long checksum) =>
        checksum == ChecksumOf(ids, configuration, putBack) ? ids with { Configuration = Decode(configuration) } : null;

    private static Configuration? Decode(string? configuration)
    {
        try
        {
            return configuration is null
                ? null
                : ConfigurationCodec.Decode(Encoding.UTF8.GetBytes(configuration)).Configuration;
        }
        catch (RecordFormatException failure)
        {
            throw new StoreException(failure.Message, failure) { MayPass = false };
        }
    }

    private static long ChecksumOf(StoredIdentity identity, string? configuration, string? putBack) =>
        unchecked((long)XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(
            $"{identity.Complete} {identity.ClusterId} {identity.Incarnation} {configuration} {putBack}")));
}
