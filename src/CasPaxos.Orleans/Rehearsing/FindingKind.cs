namespace CasPaxos.Orleans.Rehearsing;

/// <summary>What a build would do with stored data.</summary>
public enum FindingKind
{
    /// <summary>The grain cannot read its data, so its activation fails. The data stays as it is.</summary>
    Refused,

    /// <summary>The grain reads its state, but its next write fails. The data stays as it is.</summary>
    WriteRefused,

    /// <summary>The build does not keep a stored member. The next write of a state deletes it.</summary>
    Dropped,

    /// <summary>A member has another value after a read and a write.</summary>
    Changed,

    /// <summary>A binary state has a member that the build lacks. Writes keep it, or fail if they cannot.</summary>
    UnknownMember,

    /// <summary>A journaled grain starts from its snapshot, but cannot read an earlier event.</summary>
    UnreadableEvent,

    /// <summary>A journaled grain throws when it applies a stored event.</summary>
    ApplyFails,

    /// <summary>A journaled grain works, but may not trim its events or replace its snapshot.</summary>
    TrimHeld,

    /// <summary>No grain of the build looks for the data, as after a rename. The grain would start empty.</summary>
    Unclaimed,

    /// <summary>The rehearsal cannot judge the data. This alone does not fail it.</summary>
    NotChecked,
}
