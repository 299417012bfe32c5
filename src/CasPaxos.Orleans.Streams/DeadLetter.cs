namespace CasPaxos.Orleans;

/// <summary>An event, or a batch of them, that could not be delivered.</summary>
/// <param name="Id">Names it within its provider.</param>
/// <param name="Stream">The namespace and key of its stream, separated by a slash.</param>
/// <param name="Consumer">The grain or client that failed first; empty if it is not known.</param>
/// <param name="Error">The last error of this consumer.</param>
/// <param name="Time">When delivery was given up.</param>
/// <param name="Bytes">Its stored size.</param>
public sealed record DeadLetter(
    string Id, string Stream, string Consumer, string Error, DateTimeOffset Time, long Bytes);
