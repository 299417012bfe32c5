using CasPaxos.Orleans.Wire;
using CasPaxos.Registers.Slots;
using Orleans.Concurrency;

namespace CasPaxos.Orleans.Acceptors;

/// <summary>
/// The acceptor of one slot for one stripe of the keys. Key: <c>slot/stripe</c>. Only silos may call it.
/// </summary>
/// <remarks>
/// Each call contains a nonce, and its answer must repeat it. Orleans accepts any message with the number of a call as
/// its answer, and a client could send such a message. But only those who have seen the call know the nonce (rule 25).
/// </remarks>
[Alias("caspaxos.IAcceptorGrain")]
internal interface IAcceptorGrain : IGrainWithStringKey
{
    /// <summary>Answers a batch of requests of one lane and one epoch: one reply per call, in the same order.</summary>
    [AlwaysInterleave]
    [Alias("Ask")]
    Task<Answer<AcceptorReplyMessage[]>> AskAsync(Guid nonce, AcceptorBatch batch);

    /// <summary>Lists the registers that the slot holds.</summary>
    [AlwaysInterleave]
    [Alias("Scan")]
    Task<Answer<ScanPageMessage>> ScanAsync(Guid nonce, ScanRequestMessage request);

    /// <summary>
    /// Gives the acceptor a configuration, as JSON, and returns the one that it had before.
    /// </summary>
    [AlwaysInterleave]
    [Alias("Configure")]
    Task<Answer<ConfiguredMessage>> ConfigureAsync(Guid nonce, Guid incarnation, byte[] configuration);

    /// <summary>Reports on which silo the grain is, and the state of its slot's store.</summary>
    [AlwaysInterleave]
    [Alias("Describe")]
    Task<Answer<AcceptorDescription>> DescribeAsync(Guid nonce, Guid incarnation);

    /// <summary>Waits for notices of accepts. Returns null if the grain does not serve that store.</summary>
    [AlwaysInterleave]
    [Alias("Poll")]
    Task<Answer<NoticesMessage?>> PollAsync(Guid nonce, NoticeRequest request);
}

/// <summary>An answer, with the nonce of its call. Those to batches and scans also tell about the disk.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.Answer`1")]
internal readonly record struct Answer<T>(
    [property: Id(0)] Guid Nonce,
    [property: Id(1)] T Value,
    [property: Id(2)] bool? IsCold = null,
    [property: Id(3)] TimeSpan ScanDebt = default,
    [property: Id(4)] bool IsLocked = false);

/// <summary>The silo of an acceptor grain, or null if there is none, and the state of its slot's store.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.AcceptorDescription")]
internal sealed record AcceptorDescription(
    [property: Id(0)] string? Silo,
    [property: Id(1)] string? Problem,
    [property: Id(2)] long? Epoch,
    [property: Id(3)] string? Floor,
    [property: Id(4)] long? VersionFloor,
    [property: Id(5)] long? RowsEstimate,
    [property: Id(6)] StoreStatusInfo? Store = null,
    [property: Id(7)] string? Version = null,
    [property: Id(8)] string? Warning = null,
    [property: Id(9)] string? Caveat = null)
{
    public static AcceptorDescription Of(SlotStatus status, SiloAddress? silo) => new(
        silo?.ToString(),
        status.Problem,
        status.Epoch,
        status.Floor?.ToString(),
        status.VersionFloor,
        status.RowsEstimate,
        StoreStatusInfo.Of(status.Store),
        status.Version,
        status.Warning,
        status.Caveat);

    public SlotStatusInfo ToStatus(int slot, int stripe) =>
        new(slot, Problem, Epoch, Floor, VersionFloor, RowsEstimate, [new(stripe, Silo, Silo is not null, false)])
        {
            Store = Store,
            Version = Version,
            Warning = Warning,
            Caveat = Caveat,
        };
}
