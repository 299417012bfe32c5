using System.Data.Common;
using CasPaxos.AdoNet;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace CasPaxos.Orleans.Direct;

/// <summary>The ways in which options can name a slot that can be reached without Orleans.</summary>
internal enum DatabaseReferenceKind
{
    /// <summary>By the connection string itself.</summary>
    ConnectionString,

    /// <summary>By the name of a connection string in the configuration.</summary>
    ConnectionName,

    /// <summary>By the key of a <see cref="DbDataSource"/> among the services.</summary>
    ServiceKey,

    /// <summary>By the address of the slot's node.</summary>
    Node,

    /// <summary>By the name of an Orleans grain storage of the silo.</summary>
    GrainStorage,
}

/// <summary>Finds the slots on nodes. It is a service only on silos that use a cluster of nodes.</summary>
internal interface INodeSlots
{
    /// <summary>The folder of this silo's store; null if it has none.</summary>
    string? DataDirectory { get; }

    /// <summary>Returns what is wrong with a node's address, and what to do; null if the address is valid.</summary>
    string? FindProblem(string address);

    /// <summary>Returns the slot of a node: the store of this process, or a connection to another node.</summary>
    ISlotStore Find(string address, int slot);

    /// <inheritdoc cref="RegisterHostOptions.Gate"/>
    Task<OpenedCluster> OpenAsync(Func<Task<OpenedCluster>> openAsync, CancellationToken cancellationToken);

    /// <summary>Returns the registers of the membership table. They work before the silo has joined.</summary>
    IRegisterClient ConnectMembership(RegisterHostOptions clustering);
}

/// <summary>Finds the stores of slots that are not in the options, but in the configuration of the cluster.</summary>
internal static class SlotAddresses
{
    /// <summary>True for the address of a node; false for any other store, or for none.</summary>
    public static bool IsNode(string? address) => address?.StartsWith("http", StringComparison.Ordinal) == true;

    /// <summary>Returns the store of a slot by its address; null if it cannot be reached from this process.</summary>
    public static ISlotStore? FindStore(
        this IServiceProvider services, IReadOnlyList<ISlotStore> given, string address, int slot) =>
        IsNode(address)
            ? Uri.IsWellFormedUriString(address, UriKind.Absolute)
                ? services.GetService<INodeSlots>()?.Find(address, slot)
                : null
            : DatabaseStores.Find(given, address, slot);
}

/// <summary>
/// A reference from the options to the store of one slot. All providers use it to resolve names and keys.
/// </summary>
/// <param name="Slot">The slot's number.</param>
/// <param name="Setting">The path of the setting, for messages.</param>
/// <param name="Kind">The meaning of <paramref name="Text"/>.</param>
/// <param name="Text">The value of the setting.</param>
internal sealed record DatabaseReference(int Slot, string Setting, DatabaseReferenceKind Kind, string? Text)
{
    /// <summary>The ADO.NET driver; null if the connection string or the data source shows it.</summary>
    public string? Invariant { get; init; }

    /// <summary>The name or the key, for messages.</summary>
    private string? Name => Redaction.OfName(Text);

    /// <summary>
    /// Returns what is wrong with the reference, and what to do; null if it is valid. The text contains no secrets.
    /// </summary>
    public string? FindProblem(IServiceProvider services)
    {
        if (string.IsNullOrWhiteSpace(Text))
        {
            return "is empty.";
        }

        if (Kind == DatabaseReferenceKind.GrainStorage)
        {
            return null; // The options of the register service are checked for this.
        }

        if (Kind == DatabaseReferenceKind.Node)
        {
            return services.GetService<INodeSlots>() is { } nodes
                ? nodes.FindProblem(Text)
                : "is a node, but this silo does not use a cluster of nodes. Call UseCasPaxosCluster on its builder.";
        }

        try
        {
            FindAddress(services);
            return null;
        }
        catch (ArgumentException wrong)
        {
            // Remove the name of the parameter, which means nothing to an operator. The setting is named elsewhere.
            return wrong.Message.Replace($" (Parameter '{wrong.ParamName}')", "", StringComparison.Ordinal);
        }
    }

    /// <summary>Returns the store of the slot. Not for a slot in grain storage.</summary>
    /// <param name="services">Contains the connection strings and data sources that the options name.</param>
    /// <param name="limits">The options for a slot in a database.</param>
    /// <exception cref="ArgumentException">The name or the key does not exist, or cannot be used.</exception>
    public ISlotStore FindStore(IServiceProvider services, PostgresAcceptorOptions limits) => Kind switch
    {
        DatabaseReferenceKind.Node => services.GetRequiredService<INodeSlots>().Find(Text!, Slot),
        DatabaseReferenceKind.ServiceKey => DatabaseStores.Of(FindDataSource(services), Invariant, Slot, limits),
        _ => DatabaseStores.Of(
            ConnectionInvariant.Join(Invariant, FindString(services)),
            Slot,
            limits,
            FindSource(services.GetService<IConfiguration>())),
    };

    /// <summary>Returns the address of the store; see <see cref="ISlotStore.Address"/>.</summary>
    /// <inheritdoc cref="FindStore" path="/exception"/>
    public string FindAddress(IServiceProvider services)
    {
        var store = FindStore(services, new PostgresAcceptorOptions());
        using (store as IDisposable)
        {
            return store.Address;
        }
    }

    /// <summary>Returns the path of the setting, and never its value, which may contain a password.</summary>
    public override string ToString() => Setting;

    private string FindString(IServiceProvider services) => Kind != DatabaseReferenceKind.ConnectionName
        ? Text ?? ""
        : services.GetService<IConfiguration>()?.GetConnectionString(Text!) is { Length: > 0 } found
            ? found
            : throw new ArgumentException(
                $"there is no connection string named '{Name}'. Set ConnectionStrings:{Name} in the configuration.");

    private Func<string?>? FindSource(IConfiguration? configuration) => Kind == DatabaseReferenceKind.ConnectionName
        ? () => configuration?.GetConnectionString(Text!)
        : ConnectionSources.Find(Text ?? "", configuration);

    /// <summary>Returns the data source with the key. The service container disposes it.</summary>
    private DbDataSource FindDataSource(IServiceProvider services) =>
        services.GetKeyedService<NpgsqlDataSource>(Text)
            ?? services.GetKeyedService<DbDataSource>(Text)
            ?? throw new ArgumentException(
                $"there is no {nameof(NpgsqlDataSource)} with the key '{Name}'. Add it to the services, such as with " +
                $"services.AddKeyedSingleton<{nameof(NpgsqlDataSource)}>(\"{Name}\", …). For another product, add a " +
                $"{nameof(DbDataSource)}.");
}
