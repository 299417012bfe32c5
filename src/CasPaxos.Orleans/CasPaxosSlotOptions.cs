using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Slots;
using Npgsql;

namespace CasPaxos.Orleans;

/// <summary>
/// Where one slot keeps its rows: exactly one of <see cref="ConnectionString"/>, <see cref="ConnectionName"/>,
/// <see cref="ServiceKey"/>, <see cref="GrainStorage"/> and <see cref="Node"/>. Other slots may have another.
/// </summary>
public sealed class CasPaxosSlotOptions
{
    /// <summary>The connection string of a database that was initialised for this replica.</summary>
    [Redact]
    public string? ConnectionString { get; set; }

    /// <summary>
    /// The name of such a connection string, under <c>ConnectionStrings:name</c> in the silo's configuration.
    /// </summary>
    public string? ConnectionName { get; set; }

    /// <summary>
    /// The key of an <see cref="NpgsqlDataSource"/> or another <c>DbDataSource</c> for such a database, among the
    /// silo's services. It must name one host. The services dispose of it.
    /// </summary>
    public string? ServiceKey { get; set; }

    /// <summary>
    /// The ADO.NET driver of that database, by the name that Orleans gives it: <c>Npgsql</c>,
    /// <c>MySql.Data.MySqlConnector</c> or <c>Microsoft.Data.SqlClient</c>. Default null: the driver of the data
    /// source, or the keyword <c>Invariant</c> in the connection string, or else <c>Npgsql</c>.
    /// </summary>
    public string? Invariant { get; set; }

    /// <summary>The name of an Orleans grain storage that was added to the silo.</summary>
    public string? GrainStorage { get; set; }

    /// <summary>
    /// The address of the node that carries the replica, such as <c>http://db0:7070</c>, in a cluster of
    /// <c>UseCasPaxosCluster</c>.
    /// </summary>
    public string? Node { get; set; }

    /// <summary>
    /// The incarnation of a replica that is kept in grain storage: a random id, chosen once and never again. Any other
    /// replica has it in its store.
    /// </summary>
    public Guid? Incarnation { get; set; }

    /// <summary>
    /// True if every read of the grain storage returns all writes that were confirmed before it began, and only writes
    /// that are on disk. False if reads may come from a cache or from a replica with a delay. Also false for MariaDB
    /// and MySQL, which show a write to readers before it is on disk. If it is false, the replica writes the record
    /// back, unchanged, to confirm an answer that changes nothing, so a read costs a write. Default null: true for
    /// ADO.NET on one PostgreSQL server, which is checked, and false for every other storage.
    /// </summary>
    public bool? LinearizableReads { get; set; }

    internal bool IsInGrainStorage => !string.IsNullOrWhiteSpace(GrainStorage);

    /// <summary>Returns the address of the store; see <see cref="Member.Address"/>.</summary>
    internal string FindAddress(IServiceProvider services, int number) => IsInGrainStorage
        ? GrainStorageSlotStore.AddressOf(GrainStorage!)
        : Databases(number)[0].FindAddress(services);

    /// <summary>The stores that are named for a slot of this number: one, if all is right.</summary>
    internal IReadOnlyList<DatabaseReference> Databases(int slot)
    {
        (DatabaseReferenceKind Kind, string? Text)[] references =
        [
            (DatabaseReferenceKind.ConnectionString, ConnectionString),
            (DatabaseReferenceKind.ConnectionName, ConnectionName),
            (DatabaseReferenceKind.ServiceKey, ServiceKey),
            (DatabaseReferenceKind.Node, Node),
            (DatabaseReferenceKind.GrainStorage, GrainStorage),
        ];
        return
        [
            .. from reference in references
               where !string.IsNullOrWhiteSpace(reference.Text)
               let setting = $"{nameof(CasPaxosOptions.Slots)}:{slot}:{reference.Kind}"
               select new DatabaseReference(slot, setting, reference.Kind, reference.Text) { Invariant = Invariant },
        ];
    }
}
