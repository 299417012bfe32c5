namespace CasPaxos.Registers.Databases;

/// <summary>The limits of connections that are the same for every database, and that no setting changes.</summary>
internal static class DatabaseLimits
{
    /// <summary>The most connections that one acceptor uses for listings.</summary>
    public const int ScanConnectionsMax = 2;

    /// <summary>A pool closes the connections that a burst has left over after this time, except for one.</summary>
    public static readonly TimeSpan SurplusIdleMax = TimeSpan.FromSeconds(10);
}
