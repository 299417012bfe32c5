namespace CasPaxos.Changes;

/// <summary>
/// A change to a register: a deterministic function from the current state to the next. It consists of a name and data,
/// never of code (trap T-P16). Closed hierarchy; applications add their own changes by name, as <see cref="Custom"/>.
/// </summary>
public closed record Change
{
    /// <summary>True for a read, which changes nothing.</summary>
    public bool IsRead => this is Read or SealedRead;

    /// <summary>Copies the change and its bytes, so that the caller cannot alter them later (rule 23).</summary>
    public Change Copy() => this switch
    {
        Put put => new Put(put.Payload.ToArray()),
        Create create => new Create(create.Payload.ToArray()),
        CompareAndSwap swap => swap with { Payload = swap.Payload.ToArray() },
        Append append => new Append(append.Bytes.ToArray()),
        Custom custom => custom with { Arguments = custom.Arguments.ToArray() },
        _ => this,
    };

    /// <summary>Returns the current state and changes nothing (the identity change).</summary>
    public sealed record Read : Change;

    /// <summary>
    /// A read for a caller that takes over from a dead proposer (rule 20). An attempt that a prepare quorum had
    /// promised before the read began does not take effect afterwards, unless the answer contains it. Costs one durable
    /// write at each acceptor without a <see cref="Acceptors.PromiseMemory"/>; a <see cref="Read"/> costs none. It does
    /// not stop attempts that begin later: a paused proposer may resume, and a live one may still serve a client that
    /// has died.
    /// </summary>
    public sealed record SealedRead : Change;

    /// <summary>Writes a payload, whatever the current state is.</summary>
    /// <param name="Payload">The new value.</param>
    public sealed record Put(ReadOnlyMemory<byte> Payload) : Change;

    /// <summary>Writes the first payload. Refused if the register exists.</summary>
    /// <param name="Payload">The new value.</param>
    public sealed record Create(ReadOnlyMemory<byte> Payload) : Change;

    /// <summary>Writes a payload if the register still has the expected ETag. Otherwise it is refused.</summary>
    /// <param name="Expected">
    /// The ETag last seen. <see cref="ETag.Absent"/> means that the register must not exist.
    /// </param>
    /// <param name="Payload">The new value.</param>
    public sealed record CompareAndSwap(ETag Expected, ReadOnlyMemory<byte> Payload) : Change;

    /// <summary>
    /// Deletes the register by writing a tombstone (rule 15). Refused if the register does not exist.
    /// </summary>
    /// <param name="Expected">The ETag that the register must have; null deletes any state.</param>
    public sealed record Delete(ETag? Expected) : Change;

    /// <summary>
    /// Adds to a 64-bit number in decimal digits. An absent register counts as 0. Refused if the payload is not such a
    /// number, or if the sum overflows.
    /// </summary>
    /// <param name="By">The number to add; may be negative.</param>
    public sealed record Increment(long By) : Change;

    /// <summary>Appends bytes to the payload. An absent register counts as empty.</summary>
    /// <param name="Bytes">The bytes to append.</param>
    public sealed record Append(ReadOnlyMemory<byte> Bytes) : Change;

    /// <summary>
    /// Raises the fence to <see cref="Operation.Token"/>, and keeps the value or its absence (rule 26). The register
    /// gets a new ETag. A new holder of a lock reads in this way, so that no former holder changes what it has read.
    /// </summary>
    public sealed record Fence : Change;

    /// <summary>
    /// Removes the fence, and keeps the value. It needs a token that the fence admits. Afterwards, former holders can
    /// change the register again.
    /// </summary>
    public sealed record Unfence : Change;

    /// <summary>A change that the application defines and registers by name in a <see cref="ChangeCatalog"/>.</summary>
    /// <param name="Name">The registered name.</param>
    /// <param name="Arguments">The arguments for the registered function.</param>
    public sealed record Custom(string Name, ReadOnlyMemory<byte> Arguments) : Change;
}
