namespace CasPaxos.Sqlite.Storage;

/// <summary>Makes the tables of a store, and migrates those of format 4.</summary>
/// <remarks>
/// Format 5 only adds to format 4. A row with a large value moves into its new table when it changes next. So the
/// migration is one commit of a few pages, whatever the size of the store.
/// </remarks>
internal static class StoreFormat
{
    /// <summary>The format of the release 5e1264c.</summary>
    public const int Earlier = 4;

    private const string Additions = $"""
        {LargeTable.Schema}
        ALTER TABLE floors ADD COLUMN ceiling INTEGER NOT NULL DEFAULT 0;
        """;

    /// <summary>Returns true if this library reads a format.</summary>
    public static bool IsKnown(long format) => format is Earlier or AcceptorTables.FormatVersion;

    /// <summary>Says what to do about a store with another format.</summary>
    public static string Describe(long format) =>
        $"it has the format {format}, but this library reads only the formats {Earlier} and " +
        $"{AcceptorTables.FormatVersion}. Use the version of the library that wrote it.";

    /// <summary>Makes the tables in an empty file.</summary>
    public static void Create(Connection connection) => connection.Execute(
        $"BEGIN; {RegisterTable.Schema} {RecentTable.Schema} {AcceptorTables.Schema} {Additions} COMMIT");

    /// <summary>Migrates a store of format 4. If this fails, close the connection, which rolls it back.</summary>
    /// <exception cref="StoreException">The store cannot be written.</exception>
    public static void Migrate(Connection connection)
    {
        const int Present = AcceptorTables.FormatVersion;
        if (connection.Ask("SELECT format_version FROM identity") != $"{Earlier}")
        {
            return;
        }

        try
        {
            connection.Execute($"BEGIN IMMEDIATE; {Additions} UPDATE identity SET format_version = {Present}; COMMIT");
        }
        catch (StoreException failure) when (failure.IsFull)
        {
            throw new StoreException(
                $"its disk is too full to migrate it from the format {Earlier} to {Present}, so it is unchanged. " +
                "Free 1 MiB outside its folder, and it continues by itself.",
                failure);
        }
    }
}
