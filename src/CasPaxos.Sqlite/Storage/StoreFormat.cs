using System.Globalization;
using CasPaxos.Sqlite.Journal;

namespace CasPaxos.Sqlite.Storage;

/// <summary>Makes the tables of a store, and migrates those of the formats 4 and 5.</summary>
/// <remarks>
/// Each format only adds to the one before. A row with a large value moves into its table of format 5 when it changes
/// next, and the journal of format 6 begins empty. So a migration is one commit of a few pages, whatever the size of
/// the store.
/// </remarks>
internal static class StoreFormat
{
    /// <summary>The format of the release 5e1264c.</summary>
    public const int Oldest = 4;

    private const int Present = AcceptorTables.FormatVersion;

    /// <summary>What each format after the oldest one adds.</summary>
    private static readonly string[] Additions =
    [
        $"{LargeTable.Schema} ALTER TABLE floors ADD COLUMN ceiling INTEGER NOT NULL DEFAULT 0;",
        JournalTable.Schema,
    ];

    /// <summary>Returns true if this library reads a format.</summary>
    public static bool IsKnown(long format) => format is >= Oldest and <= Present;

    /// <summary>Says what to do about a store with another format.</summary>
    public static string Describe(long format) =>
        $"it has the format {format}, but this library reads only the formats {Oldest} to {Present}. Use the " +
        "version of the library that wrote it.";

    /// <summary>Makes the tables in an empty file.</summary>
    public static void Create(Connection connection) => connection.Execute(
        $"BEGIN; {RegisterTable.Schema} {RecentTable.Schema} {AcceptorTables.Schema} {After(Oldest)} COMMIT");

    /// <summary>Migrates a store of a known format. If this fails, close the connection, which rolls it back.</summary>
    /// <exception cref="StoreException">The store cannot be written.</exception>
    public static void Migrate(Connection connection)
    {
        var format = int.Parse(connection.Ask("SELECT format_version FROM identity")!, CultureInfo.InvariantCulture);
        if (format == Present)
        {
            return;
        }

        try
        {
            connection.Execute(
                $"BEGIN IMMEDIATE; {After(format)} UPDATE identity SET format_version = {Present}; COMMIT");
        }
        catch (StoreException failure) when (failure.IsFull)
        {
            throw new StoreException(
                $"its disk is too full to migrate it from the format {format} to {Present}, so it is unchanged. " +
                "Free 1 MiB outside its folder, and it continues by itself.",
                failure);
        }
    }

    private static string After(int format) => string.Join(' ', Additions[(format - Oldest)..]);
}
