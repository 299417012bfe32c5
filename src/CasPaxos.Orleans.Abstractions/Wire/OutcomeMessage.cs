namespace CasPaxos.Orleans.Wire;

/// <summary>
/// The kind of outcome in an <see cref="OutcomeMessage"/>. Zero is invalid, so that there is no default.
/// </summary>
internal enum OutcomeKind : byte
{
    Applied = 1,
    Refused,
    Unknown,
    Unavailable,
    Faulted,
}

/// <summary>The answer to an <see cref="OperationMessage"/>.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.Outcome")]
internal sealed record OutcomeMessage
{
    [Id(0)]
    public OutcomeKind Kind { get; init; }

    /// <summary>Applied: the ETag of the new state. Unknown: the register's position before the operation.</summary>
    [Id(1)]
    public ETagMessage ETag { get; init; }

    /// <summary>The ETag of the register's current state.</summary>
    [Id(2)]
    public ETagMessage CurrentETag { get; init; }

    [Id(3)]
    public ReadOnlyMemory<byte> CurrentPayload { get; init; }

    [Id(4)]
    public bool Recovered { get; init; }

    [Id(5)]
    public RefusalReason Refusal { get; init; }

    /// <summary>The reason, as text; for a change that threw, the exception.</summary>
    [Id(6)]
    public string? Reason { get; init; }

    [Id(7)]
    public Guid Id { get; init; }

    /// <summary>
    /// The last position of the register that a quorum agreed on, even if it was deleted; null if not known.
    /// </summary>
    [Id(8)]
    public ETagMessage? Position { get; init; }

    /// <summary>Unavailable: the register has changed more often than it keeps operation ids.</summary>
    [Id(9)]
    public bool Overtaken { get; init; }

    /// <summary>Applied or refused: no other request of the operation takes effect any more.</summary>
    [Id(10)]
    public bool Final { get; init; }

    /// <summary>Applied: the register did not exist before.</summary>
    [Id(11)]
    public bool Created { get; init; }

    /// <summary>Unavailable: the value of a slot cannot be read.</summary>
    [Id(12)]
    public bool Unreadable { get; init; }

    /// <summary>Applied: the fence of the register; null for none.</summary>
    [Id(13)]
    public string? Fence { get; init; }

    /// <summary>Applied: the time that the register has left; null if it does not expire.</summary>
    [Id(14)]
    public TimeSpan? TimeToLive { get; init; }

    public static OutcomeMessage From(Outcome outcome, Position? position) => outcome switch
    {
        Outcome.Applied applied => new()
        {
            Kind = OutcomeKind.Applied,
            ETag = ETagMessage.From(applied.ETag),
            CurrentETag = ETagMessage.From(applied.Current.ETag),
            CurrentPayload = applied.Current.Payload,
            Recovered = applied.Recovered,
            Final = applied.Final,
            Created = applied.Created,
            Fence = applied.Fence?.ToString(),
            TimeToLive = applied.TimeToLive,
            Position = ETagMessage.From(position),
        },
        Outcome.Refused refused => new()
        {
            Kind = OutcomeKind.Refused,
            Refusal = refused.Reason,
            CurrentETag = ETagMessage.From(refused.Current.ETag),
            CurrentPayload = refused.Current.Payload,
            Recovered = refused.Recovered,
            Final = refused.Final,
            Position = ETagMessage.From(position),
        },
        Outcome.Unknown unknown => new()
        {
            Kind = OutcomeKind.Unknown,
            Id = unknown.Id.Value,
            ETag = ETagMessage.From(unknown.RetryPosition),
            Reason = unknown.Reason,
        },
        Outcome.Unavailable unavailable => new()
        {
            Kind = OutcomeKind.Unavailable,
            Reason = unavailable.Reason,
            Overtaken = unavailable.Overtaken,
            Unreadable = unavailable.Unreadable,
            Position = ETagMessage.From(position),
        },
        Outcome.Faulted faulted => new()
        {
            Kind = OutcomeKind.Faulted,
            Reason = $"{faulted.Exception.GetType()}: {faulted.Exception.Message}",
        },
    };

    /// <summary>Converts the message to an outcome.</summary>
    /// <exception cref="ArgumentException">The message is invalid: the sender has another version.</exception>
    public Outcome ToOutcome() => Kind switch
    {
        OutcomeKind.Applied => new Outcome.Applied(ETag.ToETag(), Current(), Recovered, Final, Created)
        {
            Position = Position?.ToPosition(),
            Fence = Fence is null ? null : FencingToken.Parse(Fence),
            TimeToLive = TimeToLive,
        },
        OutcomeKind.Refused => new Outcome.Refused(Refusal, Current(), Recovered, Final),
        OutcomeKind.Unknown => new Outcome.Unknown(new OperationId(Id), ETag.ToPosition(), Reason ?? ""),
        OutcomeKind.Unavailable => new Outcome.Unavailable(Reason ?? "", Overtaken, Unreadable),
        OutcomeKind.Faulted => new Outcome.Faulted(new RegisterGrainChangeException(Reason ?? "")),
        _ => throw new ArgumentException($"No outcome has the number {(int)Kind}."),
    };

    private Snapshot Current() => new(CurrentETag.ToETag(), CurrentPayload);
}
