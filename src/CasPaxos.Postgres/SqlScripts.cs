using System.Reflection;

namespace CasPaxos.Postgres;

/// <summary>The scripts of <c>sql/postgres</c>. An administrator can read and apply the same files.</summary>
internal static class SqlScripts
{
    /// <summary>The format of the tables and functions. A database with another format is refused.</summary>
    public const int FormatVersion = 6;

    /// <summary>All scripts of a new acceptor, in the order in which they are applied.</summary>
    public static string Everything() => string.Join(
        '\n',
        Read("schema.sql"),
        Read("functions.sql"),
        Read("single.sql"),
        Read("configuration.sql"),
        Read("probe.sql"),
        Read("role.sql"),
        Read("openings.sql"),
        Read("rejoin.sql"),
        Read("client.sql"));

    /// <summary>The script <c>sql/change-log/postgres.sql</c>.</summary>
    public static string ChangeLog() => Read("change-log.sql");

    private static string Read(string file)
    {
        using var stream = Assembly.GetExecutingAssembly().GetManifestResourceStream($"sql/{file}")
            ?? throw new InvalidOperationException($"The library was built without sql/{file}.");
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }
}
