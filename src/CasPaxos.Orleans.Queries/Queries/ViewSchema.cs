using CasPaxos.Following;
using CasPaxos.Orleans.Following;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using SQLitePCL;

namespace CasPaxos.Orleans.Queries;

/// <summary>The tables of a view's file. It creates them, recognizes them, and upgrades those of release 0.5.</summary>
/// <param name="source">What the view is made from.</param>
/// <param name="script">Entity Framework's statements. Their order depends on the culture.</param>
internal sealed class ViewSchema(TargetDefinition source, string script)
{
    /// <summary>The <c>user_version</c> of a file. That of 0.5 has 0, and times without their kind.</summary>
    private const int Revision = 1;

    /// <summary>Names a new file. Files that release 0.5 has made have the same name.</summary>
    public string Identity => $"{source} {script}";

    /// <summary>True if a file with another name is of this view, as when another culture has named it.</summary>
    public bool Fits(string path)
    {
        using var expected = new SqliteConnection("Data Source=:memory:");
        using var found = new SqliteConnection(
            $"{new SqliteConnectionStringBuilder { DataSource = path, Pooling = false }}");
        expected.Open();
        Run(expected, script);
        var seeded = Run(expected, "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'")
            .Select(static table => $"SELECT * FROM \"{table.Replace("\"", "\"\"", StringComparison.Ordinal)}\"")
            .Where(query => Run(expected, query).Count > 0).ToList();
        try
        {
            found.Open();
            return Describe(found).SetEquals(Describe(expected))
                && seeded.TrueForAll(query => Run(found, query).ToHashSet().SetEquals(Run(expected, query)))
                && Run(found, $"SELECT cluster, service, version, shape FROM {SqlLedger.Heads}")
                    .SequenceEqual([string.Join('\t', source.Cluster, source.Service, source.Version, source.Shape)]);
        }
        catch (SqliteException damage) when (damage.SqliteErrorCode is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB)
        {
            return false;
        }
    }

    /// <summary>Gives a file the current revision. Each step is one transaction.</summary>
    /// <returns>True if the file was empty.</returns>
    public bool Prepare(DbContext writer)
    {
        var connection = (SqliteConnection)writer.Database.GetDbConnection();
        var isEmpty = Run(connection, "SELECT count(*) FROM sqlite_schema") is ["0"];
        if (Run(connection, "PRAGMA user_version") is ["0"])
        {
            Run(connection, $"BEGIN; {(isEmpty ? script : "")}");
            TimeColumns.HideKinds(writer.Model, connection);
            MapAgain(connection);
            Run(connection, $"PRAGMA user_version = {Revision}; COMMIT");
        }
        else
        {
            TimeColumns.Recompute(writer.Model, connection);
        }

        DecimalColumns.KeepDigits(writer.Model, connection);
        return isEmpty;
    }

    /// <summary>Has each key mapped again in place, so a trimmed log keeps its rows.</summary>
    public static void MapAgain(SqliteConnection connection)
    {
        Run(connection, $"UPDATE {SqlLedger.Keys} SET build = @p0", EventCursor.Outdated);
        Run(connection, $"UPDATE {SqlLedger.Heads} SET positions = ''");
    }

    /// <summary>Returns each line of each table and index, because a culture may also sort constraints.</summary>
    private static HashSet<string> Describe(SqliteConnection connection) =>
    [
        .. from definition in Run(connection, "SELECT sql FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*'")
           let lines = TimeColumns.Restore(DecimalColumns.Restore(definition)).Split('\n')
           from line in lines
           select $"{lines[0].TrimEnd()} {line.TrimEnd(',', '\r')}",
    ];

    /// <returns>The rows, with tabs between their columns.</returns>
    public static List<string> Run(SqliteConnection connection, string sql, params object[] values)
    {
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        command.Parameters.AddRange(values.Select(static (value, index) => new SqliteParameter($"@p{index}", value)));
        var rows = new List<string>();
        using var reader = command.ExecuteReader();
        do
        {
            while (reader.Read())
            {
                rows.Add(string.Join('\t', Enumerable.Range(0, reader.FieldCount)
                    .Select(column => reader.IsDBNull(column) ? "\0" : reader.GetString(column))));
            }
        }
        while (reader.NextResult());
        return rows;
    }
}
