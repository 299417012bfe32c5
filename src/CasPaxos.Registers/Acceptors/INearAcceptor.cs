namespace CasPaxos.Registers.Acceptors;

/// <summary>An acceptor that may be in this process.</summary>
internal interface INearAcceptor
{
    /// <summary>True if its latest batch needed no network.</summary>
    bool IsNear { get; }
}
