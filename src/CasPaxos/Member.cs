namespace CasPaxos;

/// <summary>The store that holds a slot.</summary>
/// <param name="Incarnation">
/// The random id that was written into the store when it was initialised. A store that was emptied gets a new one.
/// </param>
/// <param name="Address">
/// Where hosts find the store. The protocol does not interpret it. At most <see cref="AddressMax"/> characters, and no
/// secrets: everybody who may read the configuration can see it. Null if hosts know the address from their settings.
/// </param>
/// <param name="Since">
/// The epoch in which the store became a member; 0 for the first members. <see cref="Configuration.BeginChange"/> sets
/// it.
/// </param>
internal readonly record struct Member(Guid Incarnation, string? Address = null, long Since = 0)
{
    /// <summary>The longest address, in characters.</summary>
    public const int AddressMax = 1000;
}
