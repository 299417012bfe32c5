using System.Collections.Concurrent;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>An agent's attempt to deliver.</summary>
/// <param name="Subscription">The subscription.</param>
/// <param name="Consumer">The receiver of the call.</param>
/// <param name="Batches">What it delivers.</param>
/// <param name="Handshake">The token that the agent sends along, in Orleans' form.</param>
internal readonly record struct ConsumerCall(
    Subscription Subscription, GrainId Consumer, EventBatch[] Batches, object? Handshake);

/// <summary>Decides whether a delivery goes to its consumer, or an operator's request replaces it.</summary>
internal sealed class ConsumerCalls
{
    /// <summary>
    /// The agent sends our answer with the next delivery, but the consumer expects its own last token. It would refuse
    /// the delivery, and so move back.
    /// </summary>
    private readonly ConcurrentDictionary<Subscription, (object Answer, object? Expected)> _moved = [];

    /// <param name="consumers">The consumers of the agent's queue.</param>
    /// <param name="call">The delivery.</param>
    /// <param name="send">Calls the consumer with a handshake. False if the consumer names another position.</param>
    /// <param name="answer">
    /// Answers the agent instead, with the request, the next index and the token before that. Returns the answer.
    /// </param>
    public async Task DeliverAsync(
        WatchedConsumers consumers,
        ConsumerCall call,
        Func<object?, Task<bool>> send,
        Func<ConsumerRequest, long, StreamSequenceToken, object> answer)
    {
        var (subscription, consumer, batches, handshake) = call;
        if (_moved.TryGetValue(subscription, out var moved) && moved.Answer.Equals(handshake))
        {
            handshake = moved.Expected;
        }

        var delivery = batches[0].Delivery;
        var history = delivery.Cursor.Cache.Numbering.Text;
        var (episode, request) =
            consumers.Begin(subscription, consumer, batches[0].Index, () => delivery.IsOver, history);
        var isRefused = false;
        try
        {
            if (request is null)
            {
                isRefused = !await send(handshake);
                _moved.TryRemove(subscription, out _);
            }
            else
            {
                // An import may change the numbers of tokens while the dead letters are stored.
                var next = request.IsSkip ? batches[^1].Index + 1 : request.Index;
                var token = batches[0].TokenBefore(next);

                // The dead letters come first. Until the answer, the cursor keeps the checkpoint below their events.
                await BuryAsync(episode, request.IsSkip ? batches : []);
                _moved[subscription] = (answer(request, next, token), handshake);
                episode.IsHandled = true;
            }
        }
        catch (Exception failure)
        {
            consumers.Miss(episode, request is null ? $"{failure.GetType().Name}: {failure.Message}" : episode.Reason);
            throw;
        }

        if (isRefused)
        {
            consumers.Miss(episode, error: null);
        }
        else
        {
            consumers.End(episode);
        }
    }

    private static async Task BuryAsync(Episode episode, EventBatch[] batches)
    {
        foreach (var batch in batches)
        {
            await batch.Delivery.Cursor.Cache.Queue.BuryAsync(
                batch.SequenceToken.SequenceNumber,
                batch.Record,
                $"{episode.Consumer}",
                $"Skipped by an operator. {episode.Reason}");
        }
    }
}
