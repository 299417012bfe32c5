using CasPaxos.Following;
using CasPaxos.Orleans.Following;
using CasPaxos.Orleans.Queries.Dialect;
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
    private const string Collate = $" COLLATE {Collations.Time}";

    /// <summary>These enclose a time in a computed column. The comments tell them from the application's SQL.</summary>
    private const string BeginTrim = "rtrim(/*kind*/", EndTrim = "/*kind*/)";

    /// <summary>Names a new file. Release 0.5 finds it under the same name.</summary>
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

    /// <summary>Gives a file the current revision, in one transaction.</summary>
    /// <returns>True if the file was empty.</returns>
    public bool Prepare(DbContext writer)
    {
        var connection = (SqliteConnection)writer.Database.GetDbConnection();
        var isEmpty = Run(connection, "SELECT count(*) FROM sqlite_schema") is ["0"];
        if (Run(connection, "PRAGMA user_version") is ["0"])
        {
            Run(connection, $"BEGIN; {(isEmpty ? script : "")}");
            HideKinds(writer, connection);

            // Each key is mapped again in place, so a trimmed log keeps its rows.
            Run(connection, $"UPDATE {SqlLedger.Keys} SET build = @p0", EventCursor.Outdated);
            Run(connection, $"UPDATE {SqlLedger.Heads} SET positions = ''; PRAGMA user_version = {Revision}; COMMIT");
        }

        return isEmpty;
    }

    /// <summary>
    /// Lets keys, indexes and computed columns ignore the kind of a time. No stored time has one yet, so every index
    /// keeps its order and every computed column its value. SQLite allows such a change in place:
    /// https://www.sqlite.org/lang_altertable.html#otheralter.
    /// </summary>
    private static void HideKinds(DbContext writer, SqliteConnection connection)
    {
        var version = Run(connection, "SELECT schema_version + 1 FROM pragma_schema_version").Single();
        Run(connection, "PRAGMA writable_schema = ON");
        foreach (var column in writer.Model.GetRelationalModel().Tables.SelectMany(static table => table.Columns))
        {
            var start = $"\n    \"{column.Name.Replace("\"", "\"\"", StringComparison.Ordinal)}\" ";
            if (ViewTypeMappings.CollationOf(column.StoreTypeMapping) == Collations.Time)
            {
                // A computed time keeps the spaces, and so the kind, of the time that it is made from.
                Replace(start + column.StoreType, start + column.StoreType + Collate);
            }
            else if (column.ComputedColumnSql is { } sql)
            {
                var trimmed = HandwrittenSql.RewriteTimes(sql, column.Table, static time => BeginTrim + time + EndTrim);
                Replace($"{start}AS ({sql})", $"{start}AS ({trimmed})");
            }

            void Replace(string found, string wanted) => Run(
                connection,
                "UPDATE sqlite_schema SET sql = replace(sql, @p1, @p2) WHERE name = @p0",
                column.Table.Name,
                found,
                wanted);
        }

        Run(connection, $"PRAGMA schema_version = {version}; PRAGMA writable_schema = RESET");
    }

    /// <summary>Returns each line of each table and index, because a culture may also sort constraints.</summary>
    private static HashSet<string> Describe(SqliteConnection connection) =>
    [
        .. from definition in Run(connection, "SELECT sql FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*'")
           let lines = definition.Replace(Collate, "", StringComparison.Ordinal)
               .Replace(BeginTrim, "", StringComparison.Ordinal).Replace(EndTrim, "", StringComparison.Ordinal)
               .Split('\n')
           from line in lines
           select $"{lines[0].TrimEnd()} {line.TrimEnd(',', '\r')}",
    ];

    /// <returns>The rows, with tabs between their columns.</returns>
    private static List<string> Run(SqliteConnection connection, string sql, params object[] values)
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
