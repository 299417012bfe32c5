using System.Data.Common;
using CasPaxos.AdoNet;
using CasPaxos.Postgres;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Orleans.Direct;

/// <summary>Chooses the store for a database: the native one on PostgreSQL, and otherwise that on ADO.NET.</summary>
internal static class DatabaseStores
{
    /// <summary>Returns the store of a connection string, which may name its driver.</summary>
    /// <param name="connectionString">The text.</param>
    /// <param name="slot">The slot.</param>
    /// <param name="limits">Limits.</param>
    /// <param name="readAgain">Returns what the source of the text has now; null if it never changes.</param>
    /// <exception cref="ArgumentException">The string or its driver cannot be used.</exception>
    public static ISlotStore Of(
        string connectionString, int slot, PostgresAcceptorOptions limits, Func<string?>? readAgain = null)
    {
        var (invariant, text) = ConnectionInvariant.Split(connectionString);
        var login = readAgain is null ? null : new RenewableLogin(
            text, () => readAgain() is [_, ..] now ? ConnectionInvariant.Split(now).Remainder : null);
        return invariant is null
            ? new PostgresSlotStore(new SlotDatabase(text) { Login = login }, slot, limits)
            : Of($"connection string of replica {slot}", Describe, slot, limits);

        AdoNetDatabase Describe() => new(AdoNetDriver.Find(invariant), text) { Login = login };
    }

    /// <summary>Returns the store of a data source that the application owns.</summary>
    /// <param name="source">The data source.</param>
    /// <param name="invariant">Needed only if its connections are wrapped, so that their driver does not show.</param>
    /// <param name="slot">The slot.</param>
    /// <param name="limits">Limits.</param>
    /// <exception cref="ArgumentException">The data source cannot be used.</exception>
    public static ISlotStore Of(DbDataSource source, string? invariant, int slot, PostgresAcceptorOptions limits)
    {
        var isNamed = !string.IsNullOrWhiteSpace(invariant);
        if (source is NpgsqlDataSource postgres && (!isNamed || ConnectionInvariant.IsPostgres(invariant)))
        {
            return new PostgresSlotStore(new SlotDatabase(ConnectionString: null, postgres), slot, limits);
        }

        return Of($"data source of replica {slot}", Describe, slot, limits);

        AdoNetDatabase Describe()
        {
            using var connection = source.CreateConnection();
            var found = AdoNetDriver.Find(connection);
            var driver = isNamed && !ConnectionInvariant.IsPostgres(invariant)
                ? AdoNetDriver.Find(invariant!.Trim())
                : isNamed ? null : found;
            return driver is null || source is NpgsqlDataSource || (found is not null && found != driver)
                ? throw new ArgumentException(
                    $"makes connections of the class {connection.GetType().Name}, and its Invariant is " +
                    $"'{invariant}'. Set the Invariant of its driver. PostgreSQL needs an NpgsqlDataSource.")
                : new(driver, source.ConnectionString, source);
        }
    }

    /// <inheritdoc cref="FindSlotStore"/>
    public static ISlotStore? Find(IReadOnlyList<ISlotStore> given, string address, int slot) =>
        AdoNetDatabase.IsAddress(address)
            ? AdoNetSlotStore.Find(given, address, slot)
            : PostgresSlotStore.Find(given, address, slot);

    /// <summary>Opens a database for a client, whose login may only read the membership.</summary>
    public static IMembershipReader OpenForClient(ISlotStore store) =>
        store is AdoNetSlotStore other ? other.OpenForClient() : ((PostgresSlotStore)store).OpenForClient();

    /// <summary>Opens a database for a salvage.</summary>
    /// <exception cref="ArgumentException">The connection string cannot be used.</exception>
    /// <exception cref="ClusterException">The database cannot be read, or holds no replica.</exception>
    public static async Task<ISurvivingStore> OpenSurvivorAsync(
        string connectionString, CancellationToken cancellationToken) =>
        Of(connectionString, slot: 0, new PostgresAcceptorOptions()) is AdoNetSlotStore store
            ? await store.OpenSurvivorAsync(cancellationToken)
            : await SurvivingDatabase.OpenAsync(
                ConnectionInvariant.Split(connectionString).Remainder, cancellationToken);

    /// <summary>Returns what an operator must know about the products of a cluster's members.</summary>
    public static IEnumerable<string> FindCaveats(Configuration configuration) =>
        from member in configuration.Members
        where AdoNetDatabase.IsOf(SqlServerDialect.Instance, member.Address)
        select $"A replica is at {member.Address}. {SqlServerDialect.NeverRun}";

    /// <summary>Returns the limits of a database on ADO.NET, from those that a host has for PostgreSQL.</summary>
    public static AdoNetLimits LimitsOf(PostgresAcceptorOptions limits, AdoNetDatabase database) =>
        new AdoNetLimits(limits.ConnectTimeout, limits.StatementTimeout, limits.ConnectionsMax)
        {
            LateAnswerMax = limits.LateAnswerMax,
        }.For(database);

    private static AdoNetSlotStore Of(
        string what, Func<AdoNetDatabase> describe, int slot, PostgresAcceptorOptions limits)
    {
        try
        {
            var database = describe();
            return new(database, slot, LimitsOf(limits, database));
        }
        catch (ArgumentException wrong)
        {
            throw new ArgumentException($"The {what} {wrong.Message}");
        }
    }
}
