using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// Puts a guard around the storage of each transactional state. The inner factory still writes the records.
/// </summary>
internal sealed class GuardedStorageFactory(
    INamedTransactionalStateStorageFactory inner, IGrainContextAccessor contexts, GuardedGrains silo)
    : INamedTransactionalStateStorageFactory
{
    public ITransactionalStateStorage<TState> Create<TState>(string? storageName, string stateName)
        where TState : class, new() => new GuardedStorage<TState>(
            inner.Create<TState>(storageName, stateName), storageName, stateName, contexts.GrainContext, silo);
}
