using CasPaxos.Postgres;
using CasPaxos.Registers;

namespace CasPaxos.Testing;

/// <summary>Long timeouts, because the machine may be busy. For tests that are not about timeouts.</summary>
public static class PatientOptions
{
    /// <summary>
    /// For operations that must succeed. The phases are long too: a request that seems slow is repeated, which changes
    /// the counts of rounds and connections.
    /// </summary>
    public static RegisterClientOptions Client { get; } = new()
    {
        Timeout = TimeSpan.FromMinutes(2),
        Proposer = new() { PhaseTimeout = TimeSpan.FromMinutes(1) },
    };

    /// <summary>For acceptors whose servers must answer.</summary>
    public static PostgresAcceptorOptions Acceptors { get; } = new()
    {
        StatementTimeout = TimeSpan.FromSeconds(30),
        ConnectTimeout = TimeSpan.FromSeconds(30),
    };
}
