namespace CasPaxos.Orleans;

/// <summary>The rights of a caller from outside the cluster.</summary>
[Flags]
public enum AccessRights
{
    /// <summary>No rights.</summary>
    None = 0,

    /// <summary>Read and list registers.</summary>
    Read = 1,

    /// <summary>
    /// Create, change and delete registers. Includes <see cref="Read"/>, since the answer to a change contains the
    /// value.
    /// </summary>
    Write = 2,

    /// <summary>
    /// See the names and addresses of silos, and why a slot does not serve. Change the members. Alone, it gives no
    /// access to registers. Together with <see cref="Read"/> or <see cref="Write"/>, it allows exports or imports,
    /// which include the reserved keys.
    /// </summary>
    Admin = 4,
}
