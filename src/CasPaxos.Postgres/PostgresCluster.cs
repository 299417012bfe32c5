using System.Collections.Immutable;
using CasPaxos.Registers;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>The acceptors of one cluster. Each has a PostgreSQL database of its own.</summary>
public sealed class PostgresCluster : IOpenedCluster, IDisposable, IAsyncDisposable
{
    private readonly OpenedCluster _opened;

    private PostgresCluster(OpenedCluster opened, ImmutableArray<PostgresAcceptor> acceptors)
    {
        _opened = opened;
        Acceptors = acceptors;
    }

    /// <summary>The newest configuration that the databases knew when the cluster was opened.</summary>
    public Configuration Configuration => _opened.Configuration;

    /// <summary>The acceptors in the order of the slots, including those that could not be reached.</summary>
    public ImmutableArray<PostgresAcceptor> Acceptors { get; }

    /// <summary>
    /// Warnings for the operator: slots that did not serve at the start, slots that share a server, and connection
    /// strings that are of no use.
    /// </summary>
    public ImmutableArray<string> Warnings => _opened.Warnings;

    OpenedCluster IOpenedCluster.Opened => _opened;

    /// <summary>
    /// Creates a cluster from new, empty databases. Done once for each cluster: a database that has an acceptor is
    /// refused.
    /// </summary>
    /// <param name="connectionStrings">
    /// One for each slot, in the order of slots. Each login needs the rights to create a schema and, unless it exists
    /// already, the role <c>caspaxos_acceptor</c>. If an administrator has run the scripts, it needs only the roles
    /// <c>caspaxos_acceptor</c> and <c>caspaxos_eraser</c>.
    /// </param>
    /// <param name="options">Quorums and limits; null for the defaults.</param>
    /// <param name="cancellationToken">Stops the init. A later init can resume it.</param>
    /// <returns>The configuration, and warnings.</returns>
    /// <exception cref="ArgumentException">
    /// A connection string, the number of slots or a quorum is invalid. Nothing was changed.
    /// </exception>
    /// <exception cref="PostgresClusterException">
    /// A server cannot be reached, has settings with which a crash could lose promises, has an acceptor already, or is
    /// also the server of another slot.
    /// </exception>
    /// <remarks>
    /// The init has two passes. The first creates the tables of every database and writes its identity, marked
    /// incomplete. The second marks every identity complete. An acceptor serves only if its identity is complete, so a
    /// database that is lost before the second pass has never promised anything. If the init is interrupted, another
    /// one refuses and names the slots. With <see cref="PostgresInitOptions.Resume"/> it finishes the first one. The
    /// alternative is to drop the schema <c>caspaxos</c> wherever it is incomplete.
    /// </remarks>
    public static async Task<PostgresInitResult> InitializeAsync(
        IReadOnlyList<string> connectionStrings,
        PostgresInitOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        options ??= new PostgresInitOptions();
        var init = new ClusterInit(
            options.PrepareQuorum, options.AcceptQuorum, options.Resume, options.AllowSharedServer);
        try
        {
            var (configuration, warnings) = await ClusterSlots.InitializeAsync(
                Find(Databases(connectionStrings), options.Limits), init, cancellationToken);
            return new PostgresInitResult(configuration, warnings);
        }
        catch (ClusterException refused)
        {
            throw new PostgresClusterException(refused.Message, refused.InnerException);
        }
    }

    /// <summary>Opens a cluster: reads its configuration and creates its acceptors.</summary>
    /// <param name="connectionStrings">
    /// The databases of the cluster, in any order. If one is missing, for example because it has replaced another one
    /// since, its address is read from the others. It must then have the login of one of them.
    /// </param>
    /// <param name="options">Limits of each connection; null for the defaults.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>
    /// The cluster. Its warnings name the slots that did not answer or refused. Those are verified when they return.
    /// </returns>
    /// <exception cref="ArgumentException">A connection string or an option is invalid.</exception>
    /// <exception cref="PostgresClusterException">
    /// No database knows the cluster, fewer than a prepare quorum of its slots can be used, or two slots share a
    /// server.
    /// </exception>
    public static Task<PostgresCluster> OpenAsync(
        IReadOnlyList<string> connectionStrings,
        PostgresAcceptorOptions? options = null,
        CancellationToken cancellationToken = default) =>
        OpenAsync(Databases(connectionStrings), options ?? new PostgresAcceptorOptions(), cancellationToken);

    /// <summary>Opens a cluster over data sources that the application has created.</summary>
    /// <param name="dataSources">
    /// One for each slot, in any order. Each names one host. The caller disposes of them, after the cluster.
    /// </param>
    /// <param name="options">Limits of each connection; null for the defaults.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ArgumentException">A data source or an option cannot be used.</exception>
    /// <exception cref="PostgresClusterException">For the same reasons as with connection strings.</exception>
    /// <remarks>
    /// The cluster takes connections from a data source when it first needs them, and keeps them while it uses
    /// them, so that each session is set up and verified only once. They return with the settings that they had.
    /// </remarks>
    public static Task<PostgresCluster> OpenAsync(
        IReadOnlyList<NpgsqlDataSource> dataSources,
        PostgresAcceptorOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(dataSources);
        return OpenAsync(
            [.. dataSources.Select(source => new SlotDatabase(ConnectionString: null, source))],
            options ?? new PostgresAcceptorOptions(),
            cancellationToken);
    }

    internal static async Task<PostgresCluster> OpenAsync(
        IReadOnlyList<SlotDatabase> databases, PostgresAcceptorOptions options, CancellationToken cancellationToken)
    {
        try
        {
            var opened = await ClusterSlots.OpenAsync(
                Find(databases, options), PostgresSlotStore.Find, options.AllowSharedServer, cancellationToken);
            try
            {
                return new PostgresCluster(opened, FindAcceptors(opened));
            }
            catch
            {
                opened.Dispose();
                throw;
            }
        }
        catch (ClusterException refused)
        {
            throw new PostgresClusterException(refused.Message, refused.InnerException);
        }
    }

    /// <summary>Reads the status of every slot, for tools.</summary>
    /// <returns>One status for each slot, in the order of slots.</returns>
    public async Task<IReadOnlyList<SlotStatus>> StatusAsync(CancellationToken cancellationToken = default) =>
        await Task.WhenAll(Acceptors.Select(acceptor => acceptor.StatusAsync(cancellationToken)));

    /// <summary>Closes the connections of all acceptors, unless other users in this process share them.</summary>
    public void Dispose() => _opened.Dispose();

    /// <inheritdoc cref="Dispose"/>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Acceptors.Select(acceptor => acceptor.SettleAsync()));
        Dispose();
    }

    /// <exception cref="ClusterException">A slot is not in a PostgreSQL database.</exception>
    private static ImmutableArray<PostgresAcceptor> FindAcceptors(OpenedCluster opened)
    {
        var acceptors = ImmutableArray.CreateBuilder<PostgresAcceptor>();
        foreach (var (slot, found) in opened.Open(opened.Configuration).Index())
        {
            if (found is not null) // Null for a number that no slot has.
            {
                var address = opened.Configuration.Members[slot].Address ?? "an unknown address";
                acceptors.Add(found.Acceptor as PostgresAcceptor ?? throw new ClusterException(
                    $"Replica {slot} is at {address}. That is not a PostgreSQL database."));
            }
        }

        return acceptors.DrainToImmutable();
    }

    private static List<SlotDatabase> Databases(IReadOnlyList<string> connectionStrings)
    {
        ArgumentNullException.ThrowIfNull(connectionStrings);
        return [.. connectionStrings.Select(connectionString => new SlotDatabase(connectionString))];
    }

    /// <exception cref="ArgumentException">A connection string, their number or an option is invalid.</exception>
    private static ImmutableArray<PostgresSlotStore> Find(
        IReadOnlyList<SlotDatabase> databases, PostgresAcceptorOptions options)
    {
        options.Validate();
        return databases.Count is 0 or > Configuration.SlotsMax
            ? throw new ArgumentException(
                $"A cluster has 1 to {Configuration.SlotsMax} replicas, not {databases.Count}.",
                nameof(databases))
            : [.. databases.Select((database, slot) => new PostgresSlotStore(database, slot, options))];
    }
}
