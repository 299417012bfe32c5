namespace CasPaxos.Orleans;

/// <summary>The state of a queue at its last checkpoint, which is about a second old.</summary>
/// <param name="Queue">The number of the queue.</param>
/// <param name="Lag">The events from the oldest undelivered one on. A batch counts as one.</param>
/// <param name="LagBytes">Their size.</param>
/// <param name="RetainedBytes">The size of all stored events, delivered or not.</param>
/// <param name="DeadLetters">The number of dead letters.</param>
public sealed record StreamQueueStatus(int Queue, long Lag, long LagBytes, long RetainedBytes, int DeadLetters);
