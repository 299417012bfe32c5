namespace CasPaxos.Registers.Acceptors;

/// <summary>An acceptor that knows what its store waits for. Only speed and timeouts depend on it.</summary>
internal interface IDiskAcceptor
{
    /// <summary>True if its reads often wait for the disk, as far as its latest answers show.</summary>
    bool IsCold { get; }

    /// <summary>How long periodic jobs should still rest, because scans have had their share of the disk.</summary>
    TimeSpan ScanDebt { get; }

    /// <summary>
    /// True if its database runs, but requests wait for others: for a dump that has locked the tables, or for late
    /// answers that occupy all connections.
    /// </summary>
    bool IsLocked => false;

    static TimeSpan DebtOf(IAcceptor acceptor) => (acceptor as IDiskAcceptor)?.ScanDebt ?? TimeSpan.Zero;
}
