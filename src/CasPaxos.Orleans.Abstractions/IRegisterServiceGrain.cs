using CasPaxos.Orleans.Wire;
using Orleans.Concurrency;

namespace CasPaxos.Orleans;

/// <summary>
/// The proposers of the silo that receives the call. The grain key can be any number, since every silo answers for
/// itself. A client sends all calls of one grain through one gateway, so another key can take another gateway.
/// </summary>
[Alias("caspaxos.IRegisterServiceGrain"), ProtocolLabel]
internal interface IRegisterServiceGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Starts requests, and returns their answers. If some requests are much slower than others, their answers are
    /// missing. <see cref="CollectAsync"/> returns them.
    /// </summary>
    /// <param name="batch">A new random id. Whoever knows it can collect the answers, and cancel the requests.</param>
    /// <param name="requests">At most <see cref="RequestMessage.BatchMax"/>; none to learn which silo answers.</param>
    [Alias("ExecuteBatch")]
    Task<AnswersMessage> ExecuteAsync(Guid batch, RequestMessage[] requests);

    /// <summary>Waits for more answers of a batch.</summary>
    /// <exception cref="InvalidOperationException">This silo does not have the batch.</exception>
    [Alias("Collect")]
    Task<AnswersMessage> CollectAsync(Guid batch);

    /// <summary>Ends a request early. Its answer still says what is known.</summary>
    [Alias("Cancel"), OneWay]
    Task CancelAsync(Guid batch, int index);

    /// <summary>Lists a page of registers.</summary>
    [Alias("List")]
    Task<PageMessage> ListAsync(ListQueryMessage query, CancellationToken cancellationToken);

    /// <summary>Applies an operation to a part. Needs the same right as for its root.</summary>
    [Alias("Part")]
    Task<OutcomeMessage> PartAsync(string key, OperationMessage operation, CancellationToken cancellationToken);

    /// <summary>Lists a page of the parts of one root.</summary>
    [Alias("ListParts")]
    Task<PageMessage> ListPartsAsync(ListQueryMessage query, CancellationToken cancellationToken);

    /// <summary>Says why no root and no part may be created now; null if they may.</summary>
    [Alias("FindPartRefusal")]
    Task<string?> FindPartRefusalAsync(CancellationToken cancellationToken);

    /// <summary>Returns the silos, slots and acceptors, as this silo sees them.</summary>
    [Alias("Status")]
    Task<ServiceStatus> StatusAsync(CancellationToken cancellationToken);

    /// <summary>Returns the members, their lag and their sizes, as JSON. Needs the right Admin.</summary>
    [Alias("Survey")]
    Task<byte[]> SurveyAsync(CancellationToken cancellationToken);

    /// <summary>Says why some silo cannot reach a store; null if all can. Needs the right Admin.</summary>
    [Alias("Probe")]
    Task<string?> ProbeAsync(string address, CancellationToken cancellationToken);

    /// <summary>Waits for a newer state of a register, or for changes of the registers with a prefix.</summary>
    [Alias("Watch")]
    Task<WatchAnswer> WatchAsync(WatchRequest request);

    /// <summary>Returns the <see cref="Overviews.Overview"/>, as JSON.</summary>
    [Alias("Overview")]
    Task<byte[]> OverviewAsync(CancellationToken cancellationToken);
}
