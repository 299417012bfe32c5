using System.Data.Common;
using System.Runtime.CompilerServices;
using CasPaxos.AdoNet;
using CasPaxos.Postgres;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Client;

/// <summary>The database with the table of Orleans' ADO.NET storage, of any product.</summary>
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

    /// <summary>Reads the rows of one service, or with null those of all.</summary>
    public IAsyncEnumerable<StockRow> ReadAsync(string? serviceId, CancellationToken cancellationToken) =>
        dialect is null
            ? ReadPostgresAsync((NpgsqlDataSource)database, serviceId, cancellationToken)
            : new HashedStockTable(database, dialect, serviceId).ReadAsync(cancellationToken);

    public ValueTask DisposeAsync() => database.DisposeAsync();

    private static async IAsyncEnumerable<StockRow> ReadPostgresAsync(
        NpgsqlDataSource source, string? serviceId, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using (var connection = source.CreateConnection())
        {
            await ProductCheck.OpenAsync(connection, cancellationToken);
        }

        await foreach (var row in new StockTable(source, serviceId).ReadAsync(cancellationToken))
        {
            yield return row;
        }
    }

    private static DbDataSource Open(DbProviderFactory factory, string text, string driver, string advice)
    {
        try
        {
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
