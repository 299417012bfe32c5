using System.Data.Common;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using CasPaxos.AdoNet;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// The table of Orleans' ADO.NET storage on MariaDB, MySQL or SQL Server. It has no key, and its collation may ignore
/// case. So a page is a range of the hash that begins Orleans' index, which keeps the rows of one state together.
/// </summary>
/// <param name="source">The database.</param>
/// <param name="dialect">Its product.</param>
/// <param name="serviceId">The only service to read; null for all.</param>
internal sealed class HashedStockTable(DbDataSource source, SqlDialect dialect, string? serviceId)
{
    /// <summary>Selects the ids of all services.</summary>
    public const string Services = "SELECT DISTINCT ServiceId FROM OrleansStorage";

    /// <summary>Selects no row, and so shows the columns.</summary>
    public const string Columns = "SELECT * FROM OrleansStorage WHERE 1 = 0";

    private const int PageRows = 1000;

    /// <summary>A page is read as a whole, because a server ends a query whose reader waits for the replicas.</summary>
    private const long PageBytes = 16 * 1024 * 1024;

    private const long BeforeAll = int.MinValue - 1L;

    /// <summary>The tables of Orleans 3 have these columns, and an upgraded table may still have them.</summary>
    private static readonly string[] OlderColumns = ["PayloadJson", "PayloadXml"];

    /// <summary>Selects the hashes and sizes of the next rows.</summary>
    public string Sizes => dialect is SqlServerDialect
        ? $"SELECT TOP ({PageRows}) GrainIdHash, DATALENGTH(PayloadBinary) {Following} ORDER BY GrainIdHash"
        : $"SELECT GrainIdHash, LENGTH(PayloadBinary) {Following} ORDER BY GrainIdHash LIMIT {PageRows}";

    private string Following =>
        $"FROM OrleansStorage WHERE GrainIdHash > @after{(serviceId is null ? "" : " AND ServiceId = @only")}";

    /// <summary>Selects the rows of a page. It has no order, because MySQL may fail to sort payloads.</summary>
    /// <param name="olderColumns">Those that the table has.</param>
    public string Page(IReadOnlyList<string> olderColumns)
    {
        var cases = string.Concat(olderColumns.Select(static name => $"WHEN {name} IS NOT NULL THEN '{name}' "));
        return "SELECT GrainIdN0, GrainIdN1, GrainIdExtensionString, GrainIdHash, ServiceId, GrainTypeString, " +
            $"PayloadBinary, {(cases is "" ? "NULL" : $"CASE {cases}END")}, GrainTypeHash, ModifiedOn " +
            $"{Following} AND GrainIdHash <= @through";
    }

    /// <summary>Reads all rows, page by page.</summary>
    public async IAsyncEnumerable<StockRow> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var query = Page(await FindOlderColumnsAsync(cancellationToken));
        for (var after = BeforeAll; await FindEndOfPageAsync(after, cancellationToken) is { } through; after = through)
        {
            var rows = await QueryAsync(query, after, through, ToRow, cancellationToken);
            foreach (var state in rows.GroupBy(static row => (row.ServiceId, row.State, row.StateHash, row.Key)))
            {
                var isRepeated = state.Skip(1).Any();
                foreach (var row in state)
                {
                    yield return row with { Repeated = isRepeated };
                }
            }
        }
    }

    /// <summary>Our own script for the table has columns of bytes, and stores a missing extension as empty.</summary>
    public static string? ToText(object value) =>
        value is byte[] { Length: > 0 } bytes ? Encoding.UTF8.GetString(bytes) : value as string;

    /// <summary>The server has compared the service's id as it does for Orleans, perhaps without its case.</summary>
    private StockRow ToRow(DbDataReader row)
    {
        var key = new StockKey(row.GetInt64(0), row.GetInt64(1), ToText(row.GetValue(2)), row.GetInt32(3));
        var payload = row.GetValue(6) switch
        {
            DBNull => null,
            string text => Encoding.UTF8.GetBytes(text), // An administrator has made it a column of JSON or text.
            var bytes => (byte[])bytes,
        };
        return new(
            serviceId ?? ToText(row.GetValue(4)) ?? "",
            ToText(row.GetValue(5)) ?? "",
            key,
            payload,
            payload is null ? ToText(row.GetValue(7)) : null)
        {
            StateHash = row.GetInt32(8),
            Modified = DateTime.SpecifyKind(row.GetDateTime(9), DateTimeKind.Utc),
        };
    }

    private async Task<List<string>> FindOlderColumnsAsync(CancellationToken cancellationToken)
    {
        await using var command = source.CreateCommand(Columns);
        await using var reader = await command.ExecuteReaderAsync(cancellationToken);
        var names = Enumerable.Range(0, reader.FieldCount).Select(reader.GetName);
        return [.. OlderColumns.Intersect(names, StringComparer.OrdinalIgnoreCase)];
    }

    /// <summary>Returns the last hash of the next page; null at the end of the table.</summary>
    private async Task<long?> FindEndOfPageAsync(long after, CancellationToken cancellationToken)
    {
        var (end, bytes) = (default(long?), 0L);
        foreach (var (hash, size) in await QueryAsync(Sizes, after, through: 0, ToSize, cancellationToken))
        {
            end = hash;
            if ((bytes += size) >= PageBytes)
            {
                break;
            }
        }

        return end;

        static (int, long) ToSize(DbDataReader row) =>
            (row.GetInt32(0), row.IsDBNull(1) ? 0 : Convert.ToInt64(row.GetValue(1), CultureInfo.InvariantCulture));
    }

    private async Task<List<T>> QueryAsync<T>(
        string sql, long after, long through, Func<DbDataReader, T> convert, CancellationToken cancellationToken)
    {
        await using var command = source.CreateCommand(sql);
        foreach (var (name, value) in (IEnumerable<(string, object)>)
            [("@after", after), ("@through", through), ("@only", serviceId ?? "")])
        {
            var parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = (name, value);
            command.Parameters.Add(parameter);
        }

        await using var reader = await command.ExecuteReaderAsync(cancellationToken);
        List<T> rows = [];
        while (await reader.ReadAsync(cancellationToken))
        {
            rows.Add(convert(reader));
        }

        return rows;
    }
}
