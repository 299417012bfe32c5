namespace CasPaxos.Orleans;

/// <summary>A subscription whose deliveries have failed, or have had no answer, for five seconds or more.</summary>
/// <param name="Id">Names it within its provider.</param>
/// <param name="Stream">The namespace and key of its stream, separated by a slash.</param>
/// <param name="Consumer">The grain or client.</param>
/// <param name="Position">The index in its queue of the event or batch that it does not take.</param>
/// <param name="Since">When the first of these deliveries began. Dead letters in between do not change it.</param>
/// <param name="Error">The last error, or that it does not answer.</param>
/// <param name="Request">The skip or move that waits for the next delivery; null if there is none.</param>
public sealed record StuckConsumer(
    string Id, string Stream, string Consumer, long Position, DateTimeOffset Since, string Error, string? Request);
