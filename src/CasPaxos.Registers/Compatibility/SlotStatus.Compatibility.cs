using System.Runtime.CompilerServices;

namespace CasPaxos.Registers.Slots;

// PostgresSlotStatus is an alias of this type: only then do lists and tasks of the one fit the other.
public sealed partial record SlotStatus
{
    /// <summary>Makes a status with the number of its slot.</summary>
    [Obsolete("Use the constructor without Slot.", DiagnosticId = "CASPAXOS001")]
    [OverloadResolutionPriority(-1)]
    public SlotStatus(int Slot, string? Problem, long? Epoch, Ballot? Floor, long? RowsEstimate)
        : this(Problem, Epoch, Floor, VersionFloor: null, RowsEstimate) => this.Slot = Slot;

    // For Json.NET, which cannot choose among several constructors.
    private SlotStatus()
        : this(Problem: null)
    {
    }

    /// <summary>The number of the slot, in a status that a PostgreSQL acceptor has returned. Otherwise 0.</summary>
    public int Slot { get; init; }
}
