using System.Collections.Concurrent;
using CasPaxos.AdoNet;
using CasPaxos.Changes;
using CasPaxos.Grpc;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using CasPaxos.Partitions;
using CasPaxos.Postgres;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Client;

/// <summary>Uses the registers without silos: the proposer is in this process.</summary>
internal sealed class DirectService : IRegisterService
{
    private readonly OpenedCluster _cluster;
    private readonly RegisterClient _registers;
    private readonly ConnectionSettings.Direct _settings;

    /// <summary>The addresses by which this command reaches members, by those in the configuration.</summary>
    private readonly ConcurrentDictionary<string, string> _routes;

    private DirectService(
        OpenedCluster cluster,
        ConnectionSettings.Direct settings,
        ChangeCatalog? catalog,
        ConcurrentDictionary<string, string> routes)
    {
        _routes = routes;
        (_cluster, _settings) = (cluster, settings);
        Admin = AdminCluster.Of(cluster, catalog, new() { Timeout = settings.Timeout }) with { FindNode = FindNode };
        _registers = Admin.Client;
    }

    /// <summary>How the command line names the remedies for its slots.</summary>
    public static Remedies Remedies { get; } = new() { AllowSharedServer = $"add {GlobalOptions.SharedServer.Name}" };

    public AdminCluster Admin { get; }

    public IRegisterClient Registers => _registers;

    public IReadOnlyList<string> Warnings => _cluster.Warnings;

    /// <summary>The registers, with access to single slots.</summary>
    public RegisterClient Client => _registers;

    /// <summary>Prepares an empty store to become a member; see <see cref="NewMember"/>.</summary>
    /// <param name="address">The address of its node, or its connection string.</param>
    public NewMember FindNewMember(string address) => new(
        FindStore(_settings, address, slot: 0) ?? throw CommandFailedException.Usage(
            $"'{address}' is not the address of a node, such as http://db3:7070, or a secret is missing. Name the " +
            "secret's file with --secret-file."),
        _cluster.Members.Servers);

    /// <summary>
    /// Returns a member's store as this command reaches it, such as through a tunnel; null if there are no credentials
    /// for it. A successor in that store is reached in the same way, and keeps the address of the configuration.
    /// </summary>
    /// <param name="address">The address in the configuration.</param>
    public NewMember? FindMember(string address)
    {
        var now = _registers.Configuration;
        if (now.All.ToList().Where(slot => now.Members[slot].Address == address).Select(slot => ReachedAt(now, slot))
            .FirstOrDefault(reached => reached is not null && reached != address) is { } route)
        {
            _routes[address] = route;
        }

        return _cluster.Members.FindNew(address) is { Store: var store }
            ? new(store, _cluster.Members.Servers) { Address = address }
            : null;
    }

    /// <summary>Returns the number of a replica.</summary>
    /// <exception cref="CommandFailedException">The name fits no replica, or several.</exception>
    public int FindSlot(ReplicaName name, ConfigurationRecord record) =>
        name.Find(record, slot => ReachedAt(record.Configuration, slot));

    /// <summary>Returns the store of a node; null if there are no credentials for nodes.</summary>
    public NewMember? FindNode(string address) =>
        FindStore(_settings, address, slot: 0) is { } store ? new(store, _cluster.Members.Servers) : null;

    public Task<SlotStatus> StatusOfAsync(Configuration configuration, int slot, CancellationToken cancellationToken) =>
        Admin.StatusOfAsync(configuration, slot, cancellationToken);

    /// <summary>Opens the slots: databases, nodes, or some of each.</summary>
    /// <param name="settings">The slots.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <param name="catalog">The allowed changes and their limits; null for the defaults.</param>
    /// <param name="remedies">Null for <see cref="Remedies"/>.</param>
    /// <exception cref="CommandFailedException">No majority answers, or the slots are not one cluster.</exception>
    public static async Task<DirectService> OpenAsync(
        ConnectionSettings.Direct settings,
        CancellationToken cancellationToken,
        ChangeCatalog? catalog = null,
        Remedies? remedies = null)
    {
        try
        {
            var routes = new ConcurrentDictionary<string, string>();
            var cluster = await ClusterSlots.OpenAsync(
                Find(settings),
                (given, address, slot) => FindOthers(settings)(given, routes.GetValueOrDefault(address, address), slot),
                settings.AllowSharedServer,
                cancellationToken,
                settings.ClusterId,
                ConnectPatience.Stragglers,
                remedies ?? Remedies);
            return new DirectService(cluster, settings, catalog, routes);
        }
        catch (ClusterException failure)
        {
            throw await ExplainAsync(failure, settings, cancellationToken);
        }
    }

    /// <summary>Does nothing: the proposer in this process learns the position itself.</summary>
    public Task<Outcome.Unavailable?> LearnPositionAsync(RegisterKey key, CancellationToken cancellationToken) =>
        Task.FromResult<Outcome.Unavailable?>(null);

    public Task<ServiceStatus> StatusAsync(CancellationToken cancellationToken)
    {
        var configuration = _registers.Configuration;
        return SlotLooks.AskAsync(
            configuration, _cluster.Open(configuration), _settings.Patience.Dial, cancellationToken);
    }

    public Task<ClusterSurvey> SurveyAsync(CancellationToken cancellationToken) =>
        ClusterSurvey.TakeAsync(_registers, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        var acceptors = _cluster.Open(_registers.Configuration).Select(slot => slot?.Acceptor);
        await Task.WhenAll(acceptors.Select(static acceptor => (acceptor as PostgresAcceptor)?.SettleAsync()
                ?? (acceptor as AdoNetAcceptor)?.SettleAsync() ?? Task.CompletedTask))
            .WaitAsync(ConnectPatience.Stragglers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _cluster.Dispose();
    }

    /// <summary>Returns the stores that the settings name, without connecting to them.</summary>
    public static List<ISlotStore> Find(ConnectionSettings.Direct settings)
    {
        const int NodesMax = PartitionMap.TeamsMax * Team.Size;
        return settings.Slots.Count > (settings.Databases.Any() ? Configuration.SlotsMax : NodesMax)
            ? throw CommandFailedException.Usage(
                $"A cluster has 1 to {Configuration.SlotsMax} replicas, not {settings.Slots.Count}. Only nodes can " +
                $"be more, up to {NodesMax}.")
            : [.. settings.Slots.Select((text, slot) => FindStore(settings, text, slot)!)];
    }

    /// <summary>Finds the members that the settings do not name.</summary>
    public static FindSlotStore FindOthers(ConnectionSettings.Direct settings) => (given, address, slot) =>
        NodeAccess.IsAddress(address) ? FindStore(settings, address, slot)
        : settings.Joining is { } text && FindStore(settings, text, slot) is { } joining && joining.Address == address
            ? joining
            : DatabaseStores.Find(given, address, slot);

    private string? ReachedAt(Configuration configuration, int slot) =>
        _cluster.Open(configuration)[slot]?.Store?.Address;

    /// <summary>
    /// Returns the store at an address or a connection string; null if there are no credentials for it.
    /// </summary>
    private static ISlotStore? FindStore(ConnectionSettings.Direct settings, string text, int slot)
    {
        var shared = settings.AllowSharedServer;
        return NodeAccess.IsAddress(text)
            ? settings.Nodes is { Options: var options } && Uri.IsWellFormedUriString(text, UriKind.Absolute)
                ? new GrpcSlotStore(new Uri(text), slot, options with { AllowSharedServer = shared })
                : null
            : DatabaseStores.Of(text, slot, new PostgresAcceptorOptions
            {
                AllowSharedServer = shared,
                ConnectTimeout = NodeAccess.Longer(new PostgresAcceptorOptions().ConnectTimeout, settings.Timeout),
                StatementTimeout = NodeAccess.Longer(new PostgresAcceptorOptions().StatementTimeout, settings.Timeout),
            });
    }

    /// <summary>
    /// Distinguishes slots that are down, so that a later attempt may succeed, from slots that are wrong.
    /// </summary>
    private static async Task<CommandFailedException> ExplainAsync(
        ClusterException failure, ConnectionSettings.Direct settings, CancellationToken cancellationToken)
    {
        IReadOnlyList<Uri> nodes = settings.Nodes?.Addresses ?? [];
        var reached = await CountReachableAsync(settings.Databases, cancellationToken)
            + await GatewayProbe.CountAsync(nodes, ConnectPatience.Stragglers, cancellationToken);
        var kind = nodes.Count == 0 ? "database" : nodes.Count == settings.Slots.Count ? "node" : "replica";
        return reached == 0
            ? new CommandFailedException(ExitCodes.Failed, $"Cannot connect to any {kind}. {failure.Message}", failure)
            {
                ReachesNone = true,
            }
            : reached <= settings.Slots.Count / 2 || failure.LacksVotes
            ? new CommandFailedException(
                ExitCodes.Unavailable, $"Unavailable, nothing was changed. Try again later. {failure.Message}", failure)
            : new CommandFailedException(ExitCodes.Failed, failure.Message, failure);
    }

    private static async Task<int> CountReachableAsync(
        IEnumerable<string> connectionStrings, CancellationToken cancellationToken)
    {
        var tries = await Task.WhenAll(connectionStrings.Select(async connectionString =>
        {
            if (DatabaseStores.Of(connectionString, slot: 0, new PostgresAcceptorOptions()) is AdoNetSlotStore store)
            {
                return await store.ProbeAsync(cancellationToken) is { Server: not null } or { IsRefusing: true };
            }

            var text = ConnectionForms.ForDriver(ConnectionInvariant.Split(connectionString).Remainder);
            var settings = new NpgsqlConnectionStringBuilder(text) { Timeout = 3, Pooling = false };
            try
            {
                await using var connection = new NpgsqlConnection(settings.ConnectionString);
                await ProductCheck.OpenAsync(connection, cancellationToken);
                return true;
            }
            catch (PostgresException answer)
            {
                // The server answers, but the user or the database is wrong. It is not just starting.
                return !answer.IsTransient;
            }
            catch (Exception failure) when (failure is NpgsqlException or TimeoutException)
            {
                return false;
            }
        }));
        return tries.Count(reached => reached);
    }
}
