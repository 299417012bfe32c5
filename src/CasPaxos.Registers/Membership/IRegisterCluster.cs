namespace CasPaxos.Registers.Membership;

/// <summary>
/// Shows and changes the members of a cluster while it is in use. A change has many steps, and the cluster records each
/// of them. So a change continues although the process that has begun it ends.
/// </summary>
public interface IRegisterCluster
{
    /// <summary>Returns the members, and the change under way.</summary>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    Task<ClusterMembers> ReadAsync(CancellationToken cancellationToken = default);

    /// <summary>Checks whether a change is possible, and writes nothing.</summary>
    /// <returns>The members during the change.</returns>
    /// <inheritdoc cref="BeginAsync" path="/exception"/>
    Task<ClusterMembers> PlanAsync(MemberChange change, CancellationToken cancellationToken = default);

    /// <summary>Begins a change. The silos do the rest in the background.</summary>
    /// <remarks>The call may be repeated: if the same change is under way, it is continued.</remarks>
    /// <returns>The members during the change.</returns>
    /// <exception cref="InvalidOperationException">Another change is under way, or the epoch differs.</exception>
    /// <exception cref="ArgumentException">
    /// There is no such slot, or the number of slots or the quorums are out of range.
    /// </exception>
    /// <exception cref="MemberRefusedException">
    /// The new store cannot join, or slots that are to stay do not answer. Nothing was changed.
    /// </exception>
    /// <exception cref="RegisterException">Too few slots answer. The change may have begun.</exception>
    Task<ClusterMembers> BeginAsync(MemberChange change, CancellationToken cancellationToken = default);

    /// <summary>Continues the change under way at once. Otherwise a silo does so if it rests for a minute.</summary>
    /// <returns>The members. Their <see cref="ClusterMembers.Change"/> is null if there is no change.</returns>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    Task<ClusterMembers> ResumeAsync(CancellationToken cancellationToken = default);

    /// <summary>Takes the change under way back. The members are then those before it.</summary>
    /// <param name="by">Who does it, for the history; null for the name of this machine.</param>
    /// <param name="reason">Why, for the history; null for no reason.</param>
    /// <param name="cancellationToken">Stops waiting. The change may still be taken back.</param>
    /// <exception cref="InvalidOperationException">No change is under way.</exception>
    /// <exception cref="RegisterException">Too few slots answer. The change may have been taken back.</exception>
    Task<ClusterMembers> AbortAsync(
        string? by = null, string? reason = null, CancellationToken cancellationToken = default);

    /// <summary>Records the new address of a slot whose store has moved with all its data.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="address">Where its store is now.</param>
    /// <param name="by">Who does it, for the history; null for the name of this machine.</param>
    /// <param name="cancellationToken">Stops waiting. The address may still be recorded.</param>
    /// <exception cref="MemberRefusedException">The store of the slot is not at this address.</exception>
    /// <exception cref="InvalidOperationException">A change is under way.</exception>
    /// <exception cref="ArgumentException">There is no such slot, or the address is too long.</exception>
    /// <exception cref="RegisterException">Too few slots answer. The address may have been recorded.</exception>
    Task<ClusterMembers> ReaddressAsync(
        int slot, string address, string? by = null, CancellationToken cancellationToken = default);
}
