using System.Data.Common;
using System.Globalization;
using CasPaxos.AdoNet;

namespace CasPaxos.Orleans.Admin;

/// <summary>A row of the table of Orleans' ADO.NET reminders.</summary>
/// <param name="ServiceId">The id of the grain's service.</param>
/// <param name="Grain">The grain, as text.</param>
/// <param name="Name">The name of the reminder.</param>
/// <param name="StartAt">When it is first due, in UTC.</param>
/// <param name="Period">The time between two ticks.</param>
/// <param name="GrainHash">The place of the grain on the ring.</param>
/// <param name="ETag">The version of the row.</param>
internal sealed record StockReminder(
    string ServiceId, string Grain, string Name, DateTime StartAt, TimeSpan Period, uint GrainHash, string ETag)
{
    /// <summary>Returns null if the text is not that of the grain with this hash.</summary>
    /// <remarks>The type and the key may both contain slashes.</remarks>
    public GrainId? FindGrain() => Enumerable.Range(0, Grain.Length).Where(i => Grain[i] == '/')
        .Select(i => (GrainId?)new GrainId(GrainType.Create(Grain[..i]), IdSpan.Create(Grain[(i + 1)..])))
        .FirstOrDefault(grain => grain!.Value.GetUniformHashCode() == GrainHash);
}

/// <summary>Reads the table of Orleans' ADO.NET reminders, on any product.</summary>
internal static class StockReminders
{
    public const string Table = "OrleansRemindersTable";

    public static string Query(bool ofOneService) =>
        $"SELECT ServiceId, GrainId, ReminderName, StartTime, Period, GrainHash, Version FROM {Table}" +
        (ofOneService ? " WHERE ServiceId = @only" : "");

    /// <summary>False only if the table is missing. A login without the right to read it is an error.</summary>
    public static async Task<bool> HasTableAsync(
        DbDataSource source, SqlDialect? dialect, string table, CancellationToken cancellationToken)
    {
        // The driver of SQL Server gives no SQLSTATE.
        await using var command = source.CreateCommand(
            dialect is SqlServerDialect ? $"SELECT OBJECT_ID('{table}')" : $"SELECT 1 FROM {table} WHERE 1 = 0");
        try
        {
            return await command.ExecuteScalarAsync(cancellationToken) is not DBNull;
        }
        catch (DbException missing) when (missing.SqlState is "42P01" or "42S02")
        {
            return false;
        }
    }

    /// <summary>Reads them at once, as the silos do. The server compares the service's id as for those.</summary>
    public static async Task<List<StockReminder>> ReadAsync(
        DbDataSource source, string? serviceId, CancellationToken cancellationToken)
    {
        await using var command = source.CreateCommand(Query(serviceId is not null));
        if (serviceId is not null)
        {
            var only = command.CreateParameter();
            only.ParameterName = "@only";
            only.Value = serviceId;
            command.Parameters.Add(only);
        }

        await using var reader = await command.ExecuteReaderAsync(cancellationToken);
        List<StockReminder> rows = [];
        while (await reader.ReadAsync(cancellationToken))
        {
            rows.Add(new(
                serviceId ?? TextAt(0),
                TextAt(1),
                TextAt(2),
                DateTime.SpecifyKind(reader.GetDateTime(3), DateTimeKind.Utc),
                TimeSpan.FromMilliseconds(NumberAt(4)),
                unchecked((uint)NumberAt(5)),
                NumberAt(6).ToString(CultureInfo.InvariantCulture)));
        }

        return rows;

        string TextAt(int column) => HashedStockTable.ToText(reader.GetValue(column)) ?? "";

        long NumberAt(int column) => Convert.ToInt64(reader.GetValue(column), CultureInfo.InvariantCulture);
    }
}
