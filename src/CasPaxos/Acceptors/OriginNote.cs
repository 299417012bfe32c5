namespace CasPaxos.Acceptors;

/// <summary>
/// A note that a store keeps beside its files, to see whether they were copied (<see cref="Origins"/>).
/// </summary>
/// <param name="WrittenFor">The id that the file system had given to the note's file when the store made it.</param>
/// <param name="FoundIn">The id that its file has now. A copy of a file has another id.</param>
/// <param name="Mark">A mark that was durable in the store; null if the store has not served since.</param>
internal readonly record struct OriginNote(string WrittenFor, string FoundIn, OpeningMark? Mark);
