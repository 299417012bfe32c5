using CasPaxos.Changes;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers;
using CasPaxos.Registers.Proposers;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>One read, write or clear of a <see cref="CasPaxosGrainStorage"/>.</summary>
internal sealed record StateCall(
    object Owner,
    string StateName,
    GrainId Grain,
    GrainStateKey Key,
    string? Held,
    string Verb,
    ActivationFence? Fence,
    CallExpiry Expiry,
    CancellationToken CancellationToken)
{
    public static string? TextOf(ETag etag) => etag.IsAbsent ? null : etag.ToString();

    public Operation NewOperation(Change change) =>
        RegisterClient.NewOperation(change) with { Token = Fence?.Token, IsSoleWriter = true, KeepsPacked = true };

    /// <summary>Returns the value that a clear leaves.</summary>
    public byte[] NewMarker() => GrainStateRecord.EncodeCleared(Key.FullName);

    public Outcome Unfenced(Outcome outcome) =>
        outcome is not Outcome.Refused { Reason: RefusalReason.Fenced } fenced ? outcome
            : throw new InconsistentStateException(
                $"The state '{StateName}' of grain {Grain} cannot be {Verb}. " + RegisterFencedException.Explanation,
                TextOf(fenced.Current.ETag),
                Held);

    /// <summary>The cause is null unless something other than a second activation explains the conflict.</summary>
    public InconsistentStateException Conflict(string storage, ETag stored, string? cause) => new(
        $"The state '{StateName}' of grain {Grain} cannot be {Verb} by storage '{storage}'" +
        (cause is null ? ": another activation has changed it." : $". {cause}") +
        $" Its ETag is {stored}, and this activation expected {Held ?? "absent"}.",
        TextOf(stored),
        Held);

    public ArgumentException Invalid(ArgumentException refused) =>
        new($"The state '{StateName}' of grain {Grain} cannot be {Verb}: {refused.Message}", refused);

    public Exception Unavailable(Outcome.Unavailable failure) => CancelledOr(new GrainStateUnavailableException(
        $"The state '{StateName}' of grain {Grain} cannot be {Verb} now. Nothing was changed. {failure.Reason}")
    {
        IsOverload = failure.Reason.StartsWith(Deadline.Overload, StringComparison.Ordinal),
    });

    /// <summary>Reports a cancellation if the caller has cancelled. The failure is its inner exception.</summary>
    public Exception CancelledOr(OrleansException failure) => CancellationToken.IsCancellationRequested
        ? new OperationCanceledException(failure.Message, failure, CancellationToken)
        : failure;

    /// <summary>What an activation knows about a register.</summary>
    /// <param name="Register">The register.</param>
    /// <param name="Held">
    /// The ETag of the state object. If the object has another one now, this record is outdated.
    /// </param>
    /// <param name="Reached">The register's position after the finished operations of this activation.</param>
    /// <param name="InDoubt">A later operation that may have been applied; null for none.</param>
    public sealed record Progress(RegisterKey Register, string? Held, ETag Reached, Try? InDoubt);

    /// <summary>An operation of unknown outcome.</summary>
    /// <param name="Operation">The operation, ready to be sent again.</param>
    /// <param name="Value">The new value; null to delete the register.</param>
    public sealed record Try(Operation Operation, byte[]? Value)
    {
        /// <summary>True if it is known to be applied, but its stamp of expiry has yet to be renewed.</summary>
        public bool IsApplied { get; init; }

        public bool Writes(byte[]? value) =>
            Value is null || value is null ? Value == value : Value.AsSpan().SequenceEqual(value);
    }
}
