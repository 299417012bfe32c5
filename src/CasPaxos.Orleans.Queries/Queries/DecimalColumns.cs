using System.Text.RegularExpressions;
using CasPaxos.Orleans.Queries.Dialect;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;
using static CasPaxos.Orleans.Queries.TimeColumns;
using static CasPaxos.Orleans.Queries.ViewSchema;

namespace CasPaxos.Orleans.Queries;

/// <summary>
/// SQLite turns a decimal into a double if its column has a type such as <c>decimal(18,2)</c>. So such a column becomes
/// text, in place. Its collation lets handwritten SQL, keys and indexes still compare it as a number.
/// </summary>
internal static partial class DecimalColumns
{
    /// <summary>Changes the columns that need it, in one transaction, and has their rows mapped again.</summary>
    public static void KeepDigits(IModel model, SqliteConnection connection)
    {
        var columns = ColumnsOf(model).Where(column => HoldsNumbers(column) && EditOf(column).IsDue(connection))
            .ToList();
        if (columns is [])
        {
            return;
        }

        // The driver reads a number as a query would, and writes it as a parameter.
        connection.CreateFunction("caspaxos_decimal_text", static (decimal value) => value);
        Run(connection, "PRAGMA foreign_keys = OFF; BEGIN");
        Apply(connection, columns.ConvertAll(EditOf));
        foreach (var table in columns.GroupBy(static column => Quote(column.Table.Name)))
        {
            var texts = table.Select(static column => Quote(column.Name)).Select(static name =>
                $"{name} = CASE WHEN typeof({name}) IN ('integer', 'real') " +
                $"THEN caspaxos_decimal_text({name}) ELSE {name} END");
            Run(connection, $"REINDEX {table.Key}; UPDATE {table.Key} SET {string.Join(", ", texts)}");
        }

        MapAgain(connection);
        Run(connection, "COMMIT; PRAGMA foreign_keys = ON");
    }

    /// <summary>Returns the definition of a table as Entity Framework has written it.</summary>
    public static string Restore(string definition) => Changed().Replace(definition, "$1");

    /// <summary>A key of the type INTEGER is the id of its row, and refuses a fraction.</summary>
    private static bool HoldsNumbers(IColumn column) =>
        column is { StoreTypeMapping: DecimalTypeMapping, ComputedColumnSql: null }
        && !column.StoreType.Equals("TEXT", StringComparison.OrdinalIgnoreCase)
        && !(column.StoreType.Equals("INTEGER", StringComparison.OrdinalIgnoreCase)
            && column.Table.PrimaryKey?.Columns.Contains(column) == true);

    private static Edit EditOf(IColumn column) => new(
        column.Table,
        StartOf(column) + column.StoreType,
        $"{StartOf(column)}TEXT /*for {column.StoreType}*/ COLLATE {Collations.Decimal}");

    [GeneratedRegex($@"TEXT /\*for (.*?)\*/ COLLATE {Collations.Decimal}")]
    private static partial Regex Changed();
}
