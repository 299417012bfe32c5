using CasPaxos.Orleans.Queries.Dialect;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using SQLitePCL;
using static CasPaxos.Orleans.Queries.ViewSchema;

namespace CasPaxos.Orleans.Queries;

/// <summary>
/// Lets the keys, indexes and computed columns of a view's file ignore the spaces that hold the kind of a time. It
/// changes the definitions of the tables in place: https://www.sqlite.org/lang_altertable.html#otheralter.
/// </summary>
internal static class TimeColumns
{
    private const string Collate = $" COLLATE {Collations.Time}";

    /// <summary>These enclose a time in a computed column. The comments tell them from the application's SQL.</summary>
    private const string BeginTrim = "rtrim(/*kind*/", EndTrim = "/*kind*/)";

    /// <summary>For a file in which no time has a kind yet. So every index keeps its order and its values.</summary>
    public static void HideKinds(IModel model, SqliteConnection connection) => Apply(
        connection,
        [
            .. from column in ColumnsOf(model).Where(IsTime)
               let definition = StartOf(column) + column.StoreType
               select new Edit(column.Table, definition, definition + Collate),
            .. ListTrims(model),
        ]);

    /// <summary>Corrects the computed columns of a file of release 0.6, which saw the spaces.</summary>
    public static void Recompute(IModel model, SqliteConnection connection)
    {
        var edits = ListTrims(model).Where(edit => edit.IsDue(connection)).ToList();
        if (edits.Count == 0)
        {
            return;
        }

        Run(connection, "BEGIN");
        try
        {
            Apply(connection, edits);
            foreach (var table in edits.Select(static edit => edit.Table).Distinct())
            {
                // The update computes the stored columns again. It needs indexes that fit the new definitions.
                var same = table.Columns.Where(static column => column.ComputedColumnSql is null)
                    .Select(static column => $"{Quote(column.Name)} = {Quote(column.Name)}");
                var name = Quote(table.Name);
                Run(connection, $"REINDEX {name}; UPDATE {name} SET {string.Join(", ", same)}");
            }

            Run(connection, "COMMIT");
        }
        catch (SqliteException clash) when (clash.SqliteErrorCode == raw.SQLITE_CONSTRAINT)
        {
            // Rows differ only in those spaces, and a unique index would lose one. They keep their values.
            Run(connection, "ROLLBACK");
        }
    }

    /// <summary>Returns the definition of a table as Entity Framework has written it.</summary>
    public static string Restore(string definition) => definition.Replace(Collate, "", StringComparison.Ordinal)
        .Replace(BeginTrim, "", StringComparison.Ordinal).Replace(EndTrim, "", StringComparison.Ordinal);

    /// <summary>A computed time keeps the spaces, and so the kind, of the time that it is made from.</summary>
    private static IEnumerable<Edit> ListTrims(IModel model) =>
        from column in ColumnsOf(model)
        let sql = column.ComputedColumnSql
        where sql is not null && !IsTime(column)
        let trimmed = HandwrittenSql.RewriteTimes(sql, column.Table, static time => BeginTrim + time + EndTrim)
        where trimmed != sql
        select new Edit(column.Table, $"{StartOf(column)}AS ({sql})", $"{StartOf(column)}AS ({trimmed})");

    public static void Apply(SqliteConnection connection, List<Edit> edits)
    {
        const string Replace = "UPDATE sqlite_schema SET sql = replace(sql, @p1, @p2) WHERE name = @p0";
        var version = Run(connection, "SELECT schema_version + 1 FROM pragma_schema_version").Single();
        Run(connection, "PRAGMA writable_schema = ON");
        edits.ForEach(edit => Run(connection, Replace, edit.Table.Name, edit.Found, edit.Wanted));
        Run(connection, $"PRAGMA schema_version = {version}; PRAGMA writable_schema = RESET");
    }

    public static IEnumerable<IColumn> ColumnsOf(IModel model) =>
        model.GetRelationalModel().Tables.SelectMany(static table => table.Columns);

    private static bool IsTime(IColumn column) =>
        ViewTypeMappings.CollationOf(column.StoreTypeMapping) == Collations.Time;

    public static string StartOf(IColumn column) => $"\n    {Quote(column.Name)} ";

    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    public sealed record Edit(ITable Table, string Found, string Wanted)
    {
        public bool IsDue(SqliteConnection connection) => Run(
            connection, "SELECT 1 FROM sqlite_schema WHERE name = @p0 AND instr(sql, @p1)", Table.Name, Found) is [_];
    }
}
