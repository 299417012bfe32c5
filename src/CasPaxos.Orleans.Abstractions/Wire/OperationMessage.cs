using CasPaxos.Changes;

namespace CasPaxos.Orleans.Wire;

/// <summary>
/// The kind of change in an <see cref="OperationMessage"/>. Zero is invalid, so that there is no default.
/// </summary>
internal enum ChangeKind : byte
{
    Read = 1,
    Put,
    Create,
    CompareAndSwap,
    Delete,
    Increment,
    Append,
    Custom,
    SealedRead,
    Fence,
    Unfence,
}

/// <summary>A request to a register's proposer.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.Operation")]
internal sealed class OperationMessage
{
    [Id(0)]
    public ChangeKind Kind { get; init; }

    [Id(1)]
    public Guid Id { get; init; }

    /// <summary>The register's position before the first request; null in a first request.</summary>
    [Id(2)]
    public ETagMessage? RetryPosition { get; init; }

    /// <summary>
    /// How long the caller will still wait. It is a duration, since clocks differ. A silo that was paused may start an
    /// operation after its caller has stopped waiting. The positions ensure that nothing is applied twice (rule 19).
    /// </summary>
    [Id(3)]
    public TimeSpan Timeout { get; init; }

    /// <summary>The payload, the bytes to append, or the arguments of a custom change.</summary>
    [Id(4)]
    public byte[]? Bytes { get; init; }

    [Id(5)]
    public ETagMessage? Expected { get; init; }

    /// <summary>The number to add.</summary>
    [Id(6)]
    public long Number { get; init; }

    /// <summary>The name of a custom change.</summary>
    [Id(7)]
    public string? Name { get; init; }

    /// <summary>The register's position before a first request that may be repeated; null if there is none.</summary>
    [Id(8)]
    public ETagMessage? FirstPosition { get; init; }

    /// <summary>True if an earlier request was overtaken.</summary>
    [Id(9)]
    public bool Overtaken { get; init; }

    /// <summary>The fencing token; null for none.</summary>
    [Id(10)]
    public string? Token { get; init; }

    /// <summary>See <see cref="Operation.IsSoleWriter"/>. A silo that does not know it keeps more ids.</summary>
    [Id(11)]
    public bool IsSoleWriter { get; init; }

    /// <summary>Needs <see cref="RequestVerb.ExecuteExpiring"/>.</summary>
    [Id(12)]
    public TimeSpan? TimeToLive { get; init; }

    public static OperationMessage From(Operation operation, TimeSpan timeout)
    {
        var (kind, bytes, expected, number, name) = operation.Change switch
        {
            Change.Read => (ChangeKind.Read, default(ReadOnlyMemory<byte>?), default(ETag?), 0L, default(string)),
            Change.SealedRead => (ChangeKind.SealedRead, null, null, 0, null),
            Change.Put put => (ChangeKind.Put, put.Payload, null, 0, null),
            Change.Create create => (ChangeKind.Create, create.Payload, null, 0, null),
            Change.CompareAndSwap swap => (ChangeKind.CompareAndSwap, swap.Payload, swap.Expected, 0, null),
            Change.Delete delete => (ChangeKind.Delete, null, delete.Expected, 0, null),
            Change.Increment increment => (ChangeKind.Increment, null, null, increment.By, null),
            Change.Append append => (ChangeKind.Append, append.Bytes, null, 0, null),
            Change.Custom custom => (ChangeKind.Custom, custom.Arguments, null, 0, custom.Name),
            Change.Fence => (ChangeKind.Fence, null, null, 0, null),
            Change.Unfence => (ChangeKind.Unfence, null, null, 0, null),
        };
        return new OperationMessage
        {
            Kind = kind,
            Id = operation.Id.Value,
            RetryPosition = ETagMessage.From(operation.RetryPosition),
            FirstPosition = ETagMessage.From(operation.FirstPosition),
            Overtaken = operation.Overtaken,
            Timeout = timeout,
            Bytes = bytes is { } memory ? WireBytes.Of(memory) : null,
            Expected = ETagMessage.From(expected),
            Number = number,
            Name = name,
            Token = operation.Token?.ToString(),
            IsSoleWriter = operation.IsSoleWriter,
            TimeToLive = Records.LifetimeRules.Takes(operation.Change) ? operation.TimeToLive : null,
        };
    }

    /// <summary>Converts the message to an operation.</summary>
    /// <exception cref="ArgumentException">The message is invalid: the sender has another version.</exception>
    public Operation ToOperation() => new(
        new OperationId(Id),
        ToChange(),
        RetryPosition is { } since ? since.ToPosition() : null,
        FirstPosition is { } known ? known.ToPosition() : null,
        Overtaken)
    {
        Token = Token is null ? null : FencingToken.Parse(Token),
        IsSoleWriter = IsSoleWriter,
        TimeToLive = TimeToLive,
    };

    private Change ToChange() => Kind switch
    {
        ChangeKind.Read => new Change.Read(),
        ChangeKind.SealedRead => new Change.SealedRead(),
        ChangeKind.Put => new Change.Put(Bytes),
        ChangeKind.Create => new Change.Create(Bytes),
        ChangeKind.CompareAndSwap => new Change.CompareAndSwap(Expected?.ToETag() ?? ETag.Absent, Bytes),
        ChangeKind.Delete => new Change.Delete(Expected is { } expected ? expected.ToETag() : null),
        ChangeKind.Increment => new Change.Increment(Number),
        ChangeKind.Append => new Change.Append(Bytes),
        ChangeKind.Custom => new Change.Custom(Name ?? "", Bytes),
        ChangeKind.Fence => new Change.Fence(),
        ChangeKind.Unfence => new Change.Unfence(),
        _ => throw new ArgumentException($"No change has the number {(int)Kind}."),
    };
}
