namespace CasPaxos.AdoNet;

/// <summary>The limits of an acceptor's connections to its database.</summary>
/// <param name="ConnectTimeout">The longest wait for a new connection.</param>
/// <param name="AnswerTimeout">The time after which an answer is overdue.</param>
/// <param name="ConnectionsMax">The most batches in flight.</param>
internal sealed record AdoNetLimits(TimeSpan ConnectTimeout, TimeSpan AnswerTimeout, int ConnectionsMax)
{
    /// <summary>A batch takes several round trips, and may wait for a backup, besides a lock.</summary>
    private static readonly TimeSpan BesidesLock = TimeSpan.FromSeconds(2);

    /// <summary>The longest wait for a server that is only slow, unless another limit is longer.</summary>
    public TimeSpan LateAnswerMax { get; init; }

    /// <summary>The wait for another replica. It is a part of the first batch on a new connection.</summary>
    public TimeSpan WitnessTimeout => (ConnectTimeout < AnswerTimeout ? ConnectTimeout : AnswerTimeout) / 2;

    /// <summary>Adapts the limits that a host has for all its databases to one of them.</summary>
    /// <param name="database">The timeout in its connection string, for a distant server, counts if longer.</param>
    public AdoNetLimits For(AdoNetDatabase database) => this with
    {
        ConnectTimeout = TimeSpans.Max(database.ConnectTimeout, ConnectTimeout),
        AnswerTimeout = TimeSpans.Max(AnswerTimeout, database.Dialect.LockTimeout + BesidesLock),
    };
}
