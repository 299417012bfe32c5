namespace CasPaxos.Registers.Acceptors;

/// <summary>An acceptor that knows whether its rows are cached. Only the speed depends on it.</summary>
internal interface IDiskAcceptor
{
    /// <summary>True if its reads often wait for the disk, as far as its latest answers show.</summary>
    bool IsCold { get; }

    /// <summary>How long periodic jobs should still rest, because scans have had their share of the disk.</summary>
    TimeSpan ScanDebt { get; }

    static TimeSpan DebtOf(IAcceptor acceptor) => (acceptor as IDiskAcceptor)?.ScanDebt ?? TimeSpan.Zero;
}
