using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;

// Orleans' JSON serializer stores the full name of a class, so the classes of release b524865 keep their namespace.
namespace CasPaxos.Orleans;

/// <summary>The record of a slot in format 1. It is only read.</summary>
[GenerateSerializer, Alias("caspaxos.FirstSlotRecord")]
internal sealed class SlotRecord
{
    [Id(0)]
    public int Format { get; set; }

    [Id(1)]
    public bool Complete { get; set; }

    [Id(2)]
    public Guid ClusterId { get; set; }

    [Id(3)]
    public int Slot { get; set; }

    [Id(4)]
    public long Epoch { get; set; }

    [Id(5)]
    public Guid[]? Incarnations { get; set; }

    [Id(6)]
    public int PrepareQuorum { get; set; }

    [Id(7)]
    public int AcceptQuorum { get; set; }

    /// <summary>
    /// Returns the record in today's format; null if this one is not of format 1. The members get no addresses, so that
    /// every slot of every kind arrives at the same configuration for this epoch.
    /// </summary>
    public Slots.SlotRecord? Convert() => Format == 1 && Incarnations is not null
        ? Slots.SlotRecord.From(
            StoredIdentity.OfFirst(new(ClusterId, Epoch, Incarnations, PrepareQuorum, AcceptQuorum), Slot) with
            {
                Complete = Complete,
            })
        : null;
}

/// <summary>
/// What Orleans' JSON serializer makes of the record of a register in format 1. The properties have kept their names,
/// so such a record is read without a second attempt, and without an error in the log of the storage.
/// </summary>
[GenerateSerializer, Alias("caspaxos.NamedFirstAcceptorRecord")]
internal sealed class AcceptorRecord : Acceptors.AcceptorRecord
{
    /// <summary>Returns the record in today's format; null if this one is not of format 1.</summary>
    public Acceptors.AcceptorRecord? Convert() => new FirstAcceptorRecord
    {
        Format = Format,
        Key = Key,
        Epoch = Epoch,
        FloorCounter = FloorCounter,
        FloorProposer = FloorProposer,
        HasRow = HasRow,
        PromisedCounter = PromisedCounter,
        PromisedProposer = PromisedProposer,
        AcceptedCounter = AcceptedCounter,
        AcceptedProposer = AcceptedProposer,
        Value = Value,
    }.Convert();
}

/// <summary>The record of a register in format 1, with the field numbers of that format. It is only read.</summary>
[GenerateSerializer, Alias("caspaxos.FirstAcceptorRecord")]
internal sealed class FirstAcceptorRecord
{
    [Id(0)]
    public int Format { get; set; }

    [Id(1)]
    public string? Key { get; set; }

    [Id(2)]
    public long Epoch { get; set; }

    [Id(3)]
    public long FloorCounter { get; set; }

    [Id(4)]
    public Guid FloorProposer { get; set; }

    [Id(5)]
    public bool HasRow { get; set; }

    [Id(6)]
    public long PromisedCounter { get; set; }

    [Id(7)]
    public Guid PromisedProposer { get; set; }

    [Id(8)]
    public long AcceptedCounter { get; set; }

    [Id(9)]
    public Guid AcceptedProposer { get; set; }

    [Id(10)]
    public byte[]? Value { get; set; }

    /// <summary>
    /// Format 1 has no such field. A record that has it was written later, whatever its number says, and a conversion
    /// would garble its value.
    /// </summary>
    [Id(100)]
    public long? VersionFloor { get; set; }

    private bool IsOfFormat1 => Format == 1 && VersionFloor is null;

    /// <summary>Returns the record in today's format; null if this one is not of format 1.</summary>
    public Acceptors.AcceptorRecord? Convert() => !IsOfFormat1 || string.IsNullOrEmpty(Key) ? null : new()
    {
        Format = Acceptors.AcceptorRecord.FormatVersion,
        Key = Key,
        Epoch = Epoch,
        FloorCounter = FloorCounter,
        FloorProposer = FloorProposer,
        HasRow = HasRow,
        PromisedCounter = PromisedCounter,
        PromisedProposer = PromisedProposer,
        AcceptedCounter = AcceptedCounter,
        AcceptedProposer = AcceptedProposer,
        Value = FirstLayout.Convert(new(Key), new Ballot(AcceptedCounter, new(AcceptedProposer)), Value) ?? Value,
    };
}
