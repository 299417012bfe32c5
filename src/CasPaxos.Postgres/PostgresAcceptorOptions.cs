using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Proposers;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>Limits of one acceptor's connection to its database.</summary>
public sealed record PostgresAcceptorOptions
{
    /// <summary>The most connections in use for listings, in addition to <see cref="ConnectionsMax"/>: 2.</summary>
    public const int ScanConnectionsMax = DatabaseLimits.ScanConnectionsMax;

    /// <summary>
    /// Time in which the server should finish a batch. It waits for a lock for three quarters of it. After this time
    /// and <see cref="AnswerGrace"/>, a new connection tests whether the batch is lost. If not, its answer counts for
    /// 30 s, or for this time if that is longer. Default 1 s; 10 ms to 60 s.
    /// </summary>
    public TimeSpan StatementTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Longest wait for a connection: for a free one in the pool, or until a new one is open and verified. Default 3 s,
    /// which is enough for TLS and a password at a round trip of 160 ms; 10 ms to 60 s. A longer Timeout in the
    /// replica's connection string overrides it. A connection that opens later serves the next calls.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Time after <see cref="StatementTimeout"/> for the server's answer to arrive. Default 250 ms; 0 to 10 s.
    /// </summary>
    public TimeSpan AnswerGrace { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// The most connections to the database in use at a time, and so the most batches in flight. Default 4; 1 to 100. A
    /// few are enough, since each carries a whole batch. Idle connections are shared with the other users in this
    /// process.
    /// </summary>
    public int ConnectionsMax { get; init; } = 4;

    /// <summary>
    /// For development only: allows several replicas on one server, which is then a single point of failure. This
    /// causes a warning instead of an error. Default false.
    /// </summary>
    public bool AllowSharedServer { get; init; }

    /// <summary>
    /// Configures the data source of each replica: a password provider for rotating tokens, certificates, Kerberos. It
    /// receives the position of the connection string in the list. A replica that is not in the list has the login of
    /// another one, and its position. It runs whenever a pool is created: at the start, and after a connection was
    /// lost. It must not change host, port or database, nor set a connection initializer. Settings that an acceptor
    /// relies on are applied after it. It does not run for data sources that the application has created. Default null.
    /// From code only.
    /// </summary>
    public Action<int, NpgsqlDataSourceBuilder>? ConfigureDataSource { get; init; }

    /// <summary>The longest wait for a server that is only slow, unless one of the limits above is longer.</summary>
    internal TimeSpan LateAnswerMax { get; init; } = LateAnswers.WaitMax;

    /// <summary>The age at which a snapshot replaces its transaction.</summary>
    internal TimeSpan RollAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>After this time, an answer is overdue.</summary>
    internal TimeSpan Patience => StatementTimeout + AnswerGrace;

    /// <summary>A health check must not give up on a server that providers still wait for.</summary>
    internal TimeSpan UpkeepMax => TimeSpans.Max(Patience, Deadline.SilenceMax);

    /// <summary>The longest time for which a connection goes on opening.</summary>
    internal TimeSpan OpeningMax => TimeSpans.Max(ConnectTimeout, LateAnswerMax);

    /// <summary>True once a connection has found a pooler. See <see cref="PoolerFallback"/>.</summary>
    internal bool IsBehindPooler { get; init; }

    /// <summary>Checks every setting.</summary>
    /// <exception cref="ArgumentException">
    /// One or more settings are out of range. The message names all of them.
    /// </exception>
    internal void Validate()
    {
        var errors = new List<string>();
        CheckRange(errors, nameof(StatementTimeout), StatementTimeout, TimeSpan.FromMilliseconds(10), 60);
        CheckRange(errors, nameof(ConnectTimeout), ConnectTimeout, TimeSpan.FromMilliseconds(10), 60);
        CheckRange(errors, nameof(AnswerGrace), AnswerGrace, TimeSpan.Zero, 10);
        if (ConnectionsMax is < 1 or > 100)
        {
            errors.Add($"{nameof(ConnectionsMax)} is {ConnectionsMax}, must be 1 to 100.");
        }

        if (errors.Count > 0)
        {
            throw new ArgumentException(string.Join(' ', errors));
        }
    }

    private static void CheckRange(List<string> errors, string name, TimeSpan value, TimeSpan least, int mostSeconds)
    {
        if (value < least || value > TimeSpan.FromSeconds(mostSeconds))
        {
            errors.Add($"{name} is {value}, must be {least.TotalMilliseconds} ms to {mostSeconds} s.");
        }
    }
}
