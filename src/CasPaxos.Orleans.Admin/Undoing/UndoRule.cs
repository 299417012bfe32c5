namespace CasPaxos.Orleans.Admin;

/// <summary>What an undo does with one register.</summary>
internal enum UndoAction
{
    Change,
    Create,
    Delete,

    /// <summary>The backup does not show what the register held.</summary>
    Keep,
}

/// <summary>What a backup says about a register.</summary>
internal enum PastState
{
    /// <summary>It has no line, and would have had one if the register had existed.</summary>
    Absent,

    /// <summary>It has the present value.</summary>
    Same,

    /// <summary>It has another value.</summary>
    Other,

    /// <summary>Its line is unreadable, lacks parts, or does not show whose it is.</summary>
    Unknown,
}

/// <summary>Decides about the registers of an undo (rule 50). Only a backup that shows absence can delete.</summary>
internal static class UndoRule
{
    /// <param name="exists">True if the register has a value now.</param>
    /// <param name="isCleared">True if that value only marks a cleared state. It matters only for absence.</param>
    /// <param name="then">The register in the backup.</param>
    /// <returns>Null if the register already is as it was.</returns>
    public static UndoAction? Decide(bool exists, bool isCleared, PastState then) => then switch
    {
        PastState.Unknown => UndoAction.Keep,
        PastState.Other => exists ? UndoAction.Change : UndoAction.Create,
        PastState.Absent when exists && !isCleared => UndoAction.Delete,
        _ => null,
    };
}
