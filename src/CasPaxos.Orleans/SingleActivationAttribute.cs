using CasPaxos.Orleans.Coordinating;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Metadata;

namespace CasPaxos.Orleans;

/// <summary>
/// Each activation of this grain class holds a lock, and its states in CasPaxos grain storage are fenced with the
/// lock's token, its term. Once an activation has read a state under term t, no write under a smaller term is applied
/// to it.
/// </summary>
/// <remarks>
/// A second activation waits for the lock before it reads its state. One that loses the lock refuses calls, and
/// deactivates. Not covered: other storages, transactional state, outgoing calls, and what a suspended activation
/// reads. Cost: one write for the lock, one for each state, and one at the deactivation.
/// </remarks>
[AttributeUsage(AttributeTargets.Class)]
public sealed class SingleActivationAttribute : Attribute, IGrainPropertiesProviderAttribute
{
    /// <summary>A waiter needs the duration, its margin, and the time between its checks.</summary>
    private const double TakeoverPerDuration = 1.25;

    /// <summary>Orleans calls this when a silo is built.</summary>
    /// <exception cref="OrleansConfigurationException">The silo cannot give the guarantee to this class.</exception>
    public void Populate(
        IServiceProvider services, Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        var duration = services.GetRequiredService<IOptions<CasPaxosOptions>>().Value.Coordination.SessionDuration;
        var timeout = services.GetRequiredService<IOptions<GrainCollectionOptions>>().Value.ActivationTimeout;
        var problem = grainClass.IsDefined(typeof(StatelessWorkerAttribute), inherit: true)
            ? "it is a stateless worker, which has many activations. Remove one of the attributes."
            : TakeoverPerDuration * duration >= timeout
            ? $"taking over from a dead silo needs up to {TakeoverPerDuration * duration}, and ActivationTimeout is " +
                $"{timeout}. Raise it, or lower Coordination.SessionDuration."
            : services.GetService<ActivationLocks>() is null
            ? "the silo has no register service. Call AddCasPaxos or UseCasPaxosCluster."
            : null;
        properties[ActivationLocks.Property] = problem is null ? "true"
            : throw new OrleansConfigurationException(
                $"Grain class {grainClass} has [SingleActivation], but {problem}");
    }
}
