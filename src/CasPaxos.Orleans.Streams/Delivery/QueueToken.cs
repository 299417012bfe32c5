using Orleans.Providers.Streams.Common;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// A token that only Orleans sees; applications get plain ones. Orleans asks for cursors for several reasons, and only
/// the kind of the token tells them apart.
/// </summary>
[GenerateSerializer, Alias("caspaxos.QueueToken")]
internal sealed class QueueToken(long number, int place, TokenKind kind) : EventSequenceTokenV2(number, place)
{
    [Id(0)]
    public TokenKind Kind { get; } = kind;

    /// <summary>Set only in the tokens that never leave their agent.</summary>
    [field: NonSerialized]
    public Handshake? Handshake { get; init; }

    protected override Type SequenceTokenCompatibilityDomain => typeof(EventSequenceToken);
}

/// <summary>What a <see cref="QueueToken"/> means.</summary>
[GenerateSerializer, Alias("caspaxos.TokenKind")]
internal enum TokenKind
{
    /// <summary>The entry has just been read. A cursor begins with it. Its number is its index.</summary>
    Arrived,

    /// <summary>
    /// A consumer has the events up to here, and the checkpoint has waited for it since. So a cursor may skip to the
    /// checkpoint, however old the token of a quiet stream is.
    /// </summary>
    Live,

    /// <summary>A consumer has the events up to here, and needs further ones from below the checkpoint.</summary>
    Replayed,
}

/// <summary>The place of an event: the index of its entry, and its number within the entry.</summary>
internal readonly record struct Position(long Index, int Event);

/// <summary>An entry of a queue.</summary>
internal sealed record QueueEntry(long Index, int Count, byte[] Record);
