using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>Settings for the creation of a cluster.</summary>
public sealed record PostgresInitOptions
{
    /// <summary>Number of replicas that must promise. Default null: the smallest majority.</summary>
    public int? PrepareQuorum { get; init; }

    /// <summary>Number of replicas that must accept. Default null: the smallest majority.</summary>
    public int? AcceptQuorum { get; init; }

    /// <summary>
    /// Finishes an interrupted init. It uses the configuration of that init and ignores the quorums above. Default
    /// false.
    /// </summary>
    public bool Resume { get; init; }

    /// <summary>
    /// For development only: allows several replicas on one server. This causes a warning instead of an error. Default
    /// false.
    /// </summary>
    public bool AllowSharedServer { get; init; }

    /// <summary>Longest wait for a connection. Default 30 s; 10 ms to 60 s.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Longest time for one statement. One statement creates all tables. Default 30 s; 10 ms to 60 s.
    /// </summary>
    public TimeSpan StatementTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Configures the data source of each replica, as in <see cref="PostgresAcceptorOptions"/>. Default null. From code
    /// only.
    /// </summary>
    public Action<int, NpgsqlDataSourceBuilder>? ConfigureDataSource { get; init; }

    /// <summary>The limits for the connections of the init.</summary>
    internal PostgresAcceptorOptions Limits => new()
    {
        ConnectTimeout = ConnectTimeout,
        StatementTimeout = StatementTimeout,
        ConnectionsMax = 1,
        ConfigureDataSource = ConfigureDataSource,
    };
}
