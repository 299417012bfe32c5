using System.Data.Common;
using CasPaxos.AdoNet;
using CasPaxos.Postgres;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Client;

/// <summary>The database with the tables of Orleans' ADO.NET storage and reminders, of any product.</summary>
internal sealed class ImportSource(DbDataSource database, SqlDialect? dialect) : IAsyncDisposable
{
    private const string Subject = "The connection string of --from";

    /// <summary>Reads a connection string, which may name its driver. It does not connect yet.</summary>
    public static ImportSource Open(string connectionString)
    {
        var (invariant, text) = ConnectionInvariant.Split(connectionString);
        if (invariant is null)
        {
            var advice = $" {Connections.OtherProducts}";
            return new(Open(NpgsqlFactory.Instance, text, "PostgreSQL's driver", advice), dialect: null);
        }

        try
        {
            var driver = AdoNetDriver.Find(invariant);
            return new(Open(driver.Load(), text, $"the driver {driver.Package}", advice: ""), driver.Dialect);
        }
        catch (ArgumentException wrong)
        {
            throw CommandFailedException.Usage($"{Subject} {wrong.Message}");
        }
    }

    /// <summary>Connects, and returns true if the database has the table of states.</summary>
    public async Task<bool> HasStatesAsync(CancellationToken cancellationToken)
    {
        if (database is NpgsqlDataSource postgres)
        {
            await using var connection = postgres.CreateConnection();
            await ProductCheck.OpenAsync(connection, cancellationToken);
        }

        return await StockReminders.HasTableAsync(database, dialect, "OrleansStorage", cancellationToken);
    }

    /// <summary>Reads the rows of one service, or with null those of all.</summary>
    public IAsyncEnumerable<StockRow> ReadAsync(string? serviceId, CancellationToken cancellationToken) =>
        dialect is null
            ? new StockTable((NpgsqlDataSource)database, serviceId).ReadAsync(cancellationToken)
            : new HashedStockTable(database, dialect, serviceId).ReadAsync(cancellationToken);

    /// <summary>Returns the ids of the services that have states.</summary>
    public async Task<List<string>> ListServicesAsync(CancellationToken cancellationToken)
    {
        await using var command = database.CreateCommand(HashedStockTable.Services);
        await using var reader = await command.ExecuteReaderAsync(cancellationToken);
        List<string> services = [];
        while (await reader.ReadAsync(cancellationToken))
        {
            services.Add(HashedStockTable.ToText(reader.GetValue(0)) ?? "");
        }

        return services;
    }

    /// <summary>Reads the reminders of one service, or with null those of all. Null if there is no table.</summary>
    public async Task<List<StockReminder>?> ReadRemindersAsync(string? serviceId, CancellationToken cancellationToken)
    {
        try
        {
            return await StockReminders.HasTableAsync(database, dialect, StockReminders.Table, cancellationToken)
                ? await StockReminders.ReadAsync(database, serviceId, cancellationToken)
                : null;
        }
        catch (DbException failure)
        {
            throw new CommandFailedException(
                ExitCodes.Failed,
                $"The reminders cannot be read: {CommandRunner.Causes(failure)}. Give the login SELECT on " +
                $"{StockReminders.Table}. To import only the states, add --skip-reminders.");
        }
    }

    public ValueTask DisposeAsync() => database.DisposeAsync();

    private static DbDataSource Open(DbProviderFactory factory, string text, string driver, string advice)
    {
        try
        {
            text = ConnectionForms.ForDriver(text);
            factory.CreateConnectionStringBuilder()!.ConnectionString = text; // Some sources read it only when used.
            return factory.CreateDataSource(text);
        }
        catch (Exception failure) when (ConnectionKeywords.IsUnreadable(failure))
        {
            // Leave out the driver's message, because it may quote a password.
            var reason = ConnectionKeywords.Explain(text, () => factory.CreateConnectionStringBuilder()!);
            throw CommandFailedException.Usage($"{Subject} cannot be read by {driver}: {reason}.{advice}");
        }
    }
}
