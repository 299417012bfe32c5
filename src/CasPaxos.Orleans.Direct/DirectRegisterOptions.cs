using CasPaxos.Postgres;
using CasPaxos.Registers.Proposers;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.Options;
using Npgsql;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// The databases of a cluster of registers that a provider accesses directly. This works without a running silo, so the
/// registers can store what a silo needs to start. Set exactly one of <see cref="ConnectionStrings"/>,
/// <see cref="ConnectionNames"/> and <see cref="ServiceKeys"/>.
/// </summary>
public abstract class DirectRegisterOptions
{
    private TimeSpan? _timeout;
    private bool _isTimeoutRead;

    private protected DirectRegisterOptions()
    {
    }

    /// <summary>
    /// A connection string for each replica; 1 to 9. For another product than PostgreSQL, it names its driver, as in
    /// <c>Invariant=MySql.Data.MySqlConnector;Server=db0;Database=app</c>. The databases must be initialised. They can
    /// be the same as those of the register service.
    /// </summary>
    [Redact]
    public IList<string> ConnectionStrings { get; } = [];

    /// <summary>
    /// Instead of <see cref="ConnectionStrings"/>: for each replica, the name of a connection string. The string itself
    /// is in <c>ConnectionStrings:name</c> in the configuration of the silo or client.
    /// </summary>
    public IList<string> ConnectionNames { get; } = [];

    /// <summary>
    /// Instead of <see cref="ConnectionStrings"/>: for each replica, the key of an <see cref="NpgsqlDataSource"/> or
    /// another <c>DbDataSource</c> among the services of the silo or client. It must name one host. The services
    /// dispose of it.
    /// </summary>
    public IList<string> ServiceKeys { get; } = [];

    /// <summary>
    /// Configures the data source of each PostgreSQL replica, for example with a provider of rotating tokens; see
    /// <see cref="PostgresAcceptorOptions.ConfigureDataSource"/>. It receives the replica's number. Providers of a
    /// process share their connections if they have the same databases and the same method here. It is not called for
    /// <see cref="ServiceKeys"/>. Default null. From code only.
    /// </summary>
    public Action<int, NpgsqlDataSourceBuilder>? ConfigureDataSource { get; set; }

    /// <summary>
    /// Longest time for an operation, including its retries. After it, the operation fails. If it is not set, an
    /// operation waits up to 30 s while a quorum is only busy with others. Default 5 s; 0.1 s to 10 min.
    /// </summary>
    public TimeSpan Timeout
    {
        get
        {
            _isTimeoutRead = true;
            return _timeout ?? Deadline.SilenceMax;
        }

        // For a key that is missing, .NET's binder writes back the value that it has just read. That sets nothing.
        set
        {
            _timeout = _isTimeoutRead && _timeout is null && value == Deadline.SilenceMax ? null : value;
            _isTimeoutRead = false;
        }
    }

    /// <summary>
    /// How long the start waits for a quorum of the databases before it fails; 0 for a single attempt. Default 30 s; 0
    /// to 1 h.
    /// </summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The most connections to each database that are in use at a time. Default 2, for grain storage 4; 1 to 100. Every
    /// silo and client has its own connections, so a cluster of 100 silos may have 200 at each database. The providers
    /// of a process share idle connections.
    /// </summary>
    public int ConnectionsMax { get; set; } = 2;

    /// <summary>
    /// The id of the cluster of registers, as <c>caspaxos cluster show</c> prints it. Stores of other clusters are then
    /// never used, even if they have taken over all addresses in these settings. Default null: the cluster of most of
    /// the stores.
    /// </summary>
    public Guid? ClusterId { get; set; }

    /// <summary>
    /// For development only: allows several replicas on one server, which gives no redundancy. This causes a warning
    /// instead of an error. Default false.
    /// </summary>
    public bool AllowSharedServer { get; set; }

    /// <summary>What a provider gives to <see cref="Decisions"/> as the timeout.</summary>
    internal TimeLimit TimeLimit => new(_timeout);

    /// <summary>True if the options name any databases.</summary>
    internal bool HasDatabases => ConnectionStrings.Count + ConnectionNames.Count + ServiceKeys.Count > 0;

    /// <summary>Reports all invalid settings.</summary>
    /// <param name="errors">Collects the messages.</param>
    /// <param name="services">Contains the connection strings and data sources that the options name.</param>
    /// <param name="needed">False if the options need not name any databases.</param>
    internal void Check(ValidateOptionsResultBuilder errors, IServiceProvider services, bool needed = true)
    {
        var references = References().ToList();
        foreach (var reference in references)
        {
            if (reference.FindProblem(services) is { } problem)
            {
                errors.AddError(problem, reference.Setting);
            }
        }

        var ways = references.GroupBy(reference => reference.Kind).ToList();
        if (ways.Count > 1)
        {
            errors.AddError(
                $"{string.Join(" and ", ways.Select(way => $"{way.Key}s"))} are set, but only one of them may be. It " +
                "must name the databases of all replicas.");
        }

        var most = ways.MaxBy(way => way.Count());
        if (most?.Count() > Configuration.SlotsMax || (most is null && needed))
        {
            errors.AddError(
                $"there are {most?.Count() ?? 0}; a cluster has 1 to {Configuration.SlotsMax} databases. Name one " +
                $"for each replica in {nameof(ConnectionStrings)}, {nameof(ConnectionNames)} or {nameof(ServiceKeys)}.",
                $"{most?.Key ?? DatabaseReferenceKind.ConnectionString}s");
        }

        errors.Within(Timeout, TimeSpan.FromSeconds(0.1), TimeSpan.FromMinutes(10), nameof(Timeout));
        errors.Within(StartTimeout, TimeSpan.Zero, TimeSpan.FromHours(1), nameof(StartTimeout));
        errors.Within(ConnectionsMax, 1, 100, nameof(ConnectionsMax));
    }

    /// <summary>Describes the host of these databases.</summary>
    /// <param name="name">See <see cref="RegisterHostOptions.Name"/>.</param>
    internal RegisterHostOptions ToHostOptions(string name) => new(name, FindStores)
    {
        ClusterId = ClusterId,
        AllowSharedServer = AllowSharedServer,
        StartTimeout = StartTimeout,
        Limits = new() { Timeout = Timeout },
    };

    /// <summary>Returns the stores.</summary>
    /// <exception cref="ArgumentException">A name or a key does not exist, or cannot be used.</exception>
    internal IReadOnlyList<ISlotStore> FindStores(IServiceProvider services)
    {
        var limits = new PostgresAcceptorOptions
        {
            AllowSharedServer = AllowSharedServer,
            ConnectionsMax = ConnectionsMax,
            ConfigureDataSource = ConfigureDataSource,
        };
        return [.. References().Select(reference => reference.FindStore(services, limits))];
    }

    private IEnumerable<DatabaseReference> References() =>
    [
        .. References(DatabaseReferenceKind.ConnectionString, ConnectionStrings),
        .. References(DatabaseReferenceKind.ConnectionName, ConnectionNames),
        .. References(DatabaseReferenceKind.ServiceKey, ServiceKeys),
    ];

    private static IEnumerable<DatabaseReference> References(DatabaseReferenceKind kind, IEnumerable<string> texts) =>
        texts.Select((text, slot) => new DatabaseReference(slot, $"{kind}s:{slot}", kind, text));
}
