using CasPaxos.Coordination;
using Medallion.Threading;

namespace CasPaxos.DistributedLock;

/// <summary>
/// Implements the interfaces of DistributedLock. Any name is allowed; one that a lock cannot have is hashed. Locks,
/// semaphores and reader-writer locks share their names. Every handle is a <see cref="CasPaxosLockHandle"/>.
/// </summary>
/// <param name="locks">Usually a <see cref="Coordinator"/>. The provider does not dispose it.</param>
public sealed class CasPaxosSynchronizationProvider(IRegisterLock locks)
    : IDistributedLockProvider, IDistributedSemaphoreProvider, IDistributedReaderWriterLockProvider
{
    private readonly IRegisterLock _locks = locks ?? throw new ArgumentNullException(nameof(locks));

    /// <inheritdoc/>
    public IDistributedLock CreateLock(string name) => Create(name, new LockOptions());

    /// <inheritdoc/>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="maxCount"/> is not from 1 to 1,024.</exception>
    public IDistributedSemaphore CreateSemaphore(string name, int maxCount) =>
        Create(name, new LockOptions { HoldersMax = maxCount });

    /// <inheritdoc/>
    public IDistributedReaderWriterLock CreateReaderWriterLock(string name) =>
        new NamedReaderWriterLock(Create(name, LockOptions.Shared), Create(name, new LockOptions()));

    private NamedLock Create(string name, LockOptions options)
    {
        ArgumentNullException.ThrowIfNull(name);
        options.Validate();
        return new NamedLock(_locks, CoordinationKeys.Fit(prefix: "", name), options);
    }
}
