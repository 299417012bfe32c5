using CasPaxos.Orleans;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>What the commands need from a service: through silos, or directly from this process.</summary>
internal interface IRegisterService : IAsyncDisposable
{
    /// <summary>The registers.</summary>
    IRegisterClient Registers { get; }

    /// <summary>Warnings for the operator.</summary>
    IReadOnlyList<string> Warnings { get; }

    /// <summary>
    /// Reads the position of a register, so that an operation on it can be retried safely if the outcome of the first
    /// attempt is unknown. Returns an outcome only if the service is unavailable.
    /// </summary>
    Task<Outcome.Unavailable?> LearnPositionAsync(RegisterKey key, CancellationToken cancellationToken);

    /// <summary>The status of the service. Without silos, the lists of silos and acceptors are empty.</summary>
    Task<ServiceStatus> StatusAsync(CancellationToken cancellationToken);

    /// <summary>The members, their lag and their sizes.</summary>
    Task<ClusterSurvey> SurveyAsync(CancellationToken cancellationToken);
}
