namespace CasPaxos.Orleans;

/// <summary>
/// Checks the product behind a grain storage that will hold a slot: whether confirmed writes are durable, and whether
/// only one of two first writes succeeds. It runs before the storage is used and when the silo starts. Register it as a
/// service.
/// </summary>
internal interface ISlotStoreCheck
{
    /// <summary>Checks one storage.</summary>
    /// <param name="storageName">The storage's name on the silo.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The result; null if this check does not know that kind of storage.</returns>
    /// <remarks>Throw any exception if the store cannot be reached. The check is then repeated later.</remarks>
    Task<SlotStoreFacts?> CheckAsync(string storageName, CancellationToken cancellationToken);
}
