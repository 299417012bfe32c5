using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Streaming;
using Orleans.Serialization;

namespace CasPaxos.Orleans;

/// <summary>
/// Shows the queues of a stream provider, and manages its dead letters. A silo has one as a keyed service under the
/// name of each provider.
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
