using System.Diagnostics;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>The ways in which a build can fail to understand a journal.</summary>
internal enum HoldCause
{
    /// <summary>The transition has thrown for an event.</summary>
    ApplyThrows,

    /// <summary>No event of a kind was seen to change a state, so a switch may lack its case.</summary>
    IgnoredEvent,

    /// <summary>The state has no <c>Apply</c> for a type of event.</summary>
    NoOverload,

    /// <summary>A stored event or snapshot has a value that this build drops or changes.</summary>
    LostMember,

    /// <summary>The state of another build has a member that this one lacks. Events may feed it.</summary>
    UnknownMember,

    /// <summary>Another build's binary serializer has stored a member under another id, or in another way.</summary>
    MovedMember,

    /// <summary>The serializer's format is not known, and it writes other bytes than it has read.</summary>
    UnknownFormat,

    /// <summary>A build with a higher version of snapshots has used the journal.</summary>
    NewerVersion,

    /// <summary>A replay of the events gives another state than the activation has.</summary>
    OtherState,
}

/// <summary>A reason to keep a journal's events and snapshot. Its text has no stored values.</summary>
/// <param name="Cause">What was found.</param>
/// <param name="Type">The name of the state's, the event's or the serializer's type.</param>
/// <param name="Member">The path from there; empty for the whole type.</param>
/// <param name="Failure">What the transition has thrown.</param>
internal sealed record TrimHold(HoldCause Cause, string Type, string Member = "", Exception? Failure = null)
{
    /// <summary>True if nothing shows that the builds differ in this. It then holds no trim back.</summary>
    public bool IsExcused { get; init; }

    /// <summary>Its name in <see cref="CasPaxosLogConsistencyOptions.AcceptedChanges"/>.</summary>
    public string Name => MemberLoss.Join(Type, Member);

    private string Accept => $"add \"{Name}\" to {nameof(CasPaxosLogConsistencyOptions.AcceptedChanges)}.";

    private string Remedy => IsExcused
        ? ", and no build is known to have applied them. They count as ignored on purpose, and hold no trim back."
        : ", but a build may have applied them before. If this one applies them, the next that has an effect ends " +
            $"the hold. Otherwise apply them. If they need no effect, {Accept}";

    public override string ToString() => Cause switch
    {
        HoldCause.ApplyThrows =>
            $"Applying {Name} throws {Failure?.GetType().Name}. Deploy code that applies every stored event.",
        HoldCause.IgnoredEvent =>
            $"Events of type {Type}{(Member is "" ? "" : $" with a certain {Member}")} have not changed any state" +
            Remedy,
        HoldCause.NoOverload => $"The state has no Apply for events of type {Type}{Remedy}",
        HoldCause.LostMember =>
            $"{Name} is stored, but this build does not keep it. Put it back. If it may go, {Accept}",
        HoldCause.UnknownMember =>
            $"Another build has the member {Name}, and this one lacks it. Put it back. If it may go, {Accept}",
        HoldCause.MovedMember =>
            $"Another build has stored {Name} with another id, position or sign. Take that change back. If it is " +
            $"harmless, {Accept}",
        HoldCause.UnknownFormat =>
            $"{Name} writes other bytes than it has read, so it may drop members. If it keeps all, {Accept}",
        HoldCause.NewerVersion =>
            $"A build with a higher SnapshotVersion has used this {Name}. Deploy it again, or raise SnapshotVersion.",
        HoldCause.OtherState =>
            $"A replay gives another {Name} than its snapshot. If today's code is right, raise SnapshotVersion. If " +
            $"the snapshot is, {Accept}",
        _ => throw new UnreachableException(),
    };
}
