using System.Globalization;
using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Streaming;
using Orleans.Serialization;

namespace CasPaxos.Orleans;

/// <summary>
/// Shows the queues of a stream provider, and manages its stuck consumers and dead letters. A silo has one as a keyed
/// service under the name of each provider.
/// </summary>
public sealed class StreamAdmin
{
    private readonly StreamCatalog _catalog;
    private readonly ProviderName _provider;
    private readonly Serializer _serializer;

    internal StreamAdmin(StreamCatalog catalog, ProviderName provider, Serializer serializer) =>
        (_catalog, _provider, _serializer) = (catalog, provider, serializer);

    /// <summary>Returns the state of each queue.</summary>
    public async Task<IReadOnlyList<StreamQueueStatus>> GetQueuesAsync(CancellationToken cancellationToken = default) =>
        await _catalog.ListQueuesAsync(_provider, cancellationToken)
            .Select(static queue => new StreamQueueStatus(
                queue.Name.Number, queue.Lag, queue.LagBytes, queue.RetainedBytes, queue.DeadLetters))
            .ToListAsync(cancellationToken);

    /// <summary>Lists the stuck consumers of all silos: for each queue, the 1,000 that have waited longest.</summary>
    public IAsyncEnumerable<StuckConsumer> ListStuckConsumersAsync(CancellationToken cancellationToken = default) =>
        _catalog.Stuck.ListAsync(_provider, cancellationToken).Select(static one => new StuckConsumer(
            one.Name.Id, one.Stream, one.Consumer, one.Position, one.Since, one.Error, one.Request?.ToString()));

    /// <summary>
    /// Has the event of a stuck consumer become a dead letter, so that the consumer gets the next one. This replaces
    /// the next attempt to deliver it. If the consumer moves on first, or its queue changes silos, nothing is done.
    /// </summary>
    /// <returns>False if the consumer is not stuck.</returns>
    /// <exception cref="ArgumentException">This is not the id of a stuck consumer.</exception>
    /// <exception cref="InvalidOperationException">Another request for this consumer is still waiting.</exception>
    public async Task<bool> SkipAsync(string id, CancellationToken cancellationToken = default) =>
        await _catalog.Stuck.SkipAsync(StuckName.Parse(_provider, id), cancellationToken) is not null;

    /// <summary>
    /// Has a stuck consumer continue at another position, instead of the next attempt to deliver. After a move forward,
    /// the consumer never gets the events in between, and they do not become dead letters.
    /// </summary>
    /// <param name="id">The <see cref="StuckConsumer.Id"/>.</param>
    /// <param name="position">An index that the queue retains; null for its end.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>False if the consumer is not stuck.</returns>
    /// <exception cref="ArgumentException">The id is invalid, or the queue has no such position.</exception>
    /// <exception cref="InvalidOperationException">Another request for this consumer is still waiting.</exception>
    public async Task<bool> MoveAsync(string id, long? position, CancellationToken cancellationToken = default) =>
        await _catalog.Stuck.MoveAsync(
            StuckName.Parse(_provider, id),
            position?.ToString(CultureInfo.InvariantCulture) ?? StuckCatalog.End,
            acceptsLoss: true,
            cancellationToken) is not null;

    /// <summary>Lists the dead letters, by queue and then in the order of their publication.</summary>
    public async IAsyncEnumerable<DeadLetter> ListDeadLettersAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var letter in _catalog.ListLettersAsync(_provider, cancellationToken))
        {
            yield return new(letter.Id, letter.Stream, letter.Consumer, letter.Error, letter.Time, letter.Bytes);
        }
    }

    /// <summary>Returns the events of a dead letter; none if it does not exist.</summary>
    /// <exception cref="ArgumentException">This is not the id of a dead letter.</exception>
    public async Task<IReadOnlyList<object?>> ReadDeadLetterAsync(
        string id, CancellationToken cancellationToken = default) =>
        await _catalog.ReadAsync(LetterName.Parse(_provider, id), cancellationToken) is { } data
            && EventRecord.TryRead(data) is { } record
            ? record.ReadEvents(_serializer)
            : [];

    /// <summary>
    /// Has a dead letter published again, to all subscribers of its stream. Its queue does this within seconds, and
    /// then deletes the letter. The request survives a restart.
    /// </summary>
    /// <returns>False if the letter does not exist.</returns>
    /// <exception cref="ArgumentException">This is not the id of a dead letter.</exception>
    public async Task<bool> ResendAsync(string id, CancellationToken cancellationToken = default) =>
        await _catalog.ResendAsync([LetterName.Parse(_provider, id)], cancellationToken) > 0;

    /// <summary>Deletes a dead letter.</summary>
    /// <returns>False if the letter does not exist.</returns>
    /// <exception cref="ArgumentException">This is not the id of a dead letter.</exception>
    public async Task<bool> DiscardAsync(string id, CancellationToken cancellationToken = default) =>
        await _catalog.DiscardAsync([LetterName.Parse(_provider, id)], cancellationToken) > 0;
}
