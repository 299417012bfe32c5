namespace CasPaxos.Coordination;

/// <summary>A session, as operators see it.</summary>
/// <param name="Id">The id that the entries of its locks name.</param>
/// <param name="Owner">See <see cref="CoordinationOptions.Owner"/>.</param>
/// <param name="Duration">See <see cref="CoordinationOptions.SessionDuration"/>.</param>
/// <param name="Heartbeat">Rises with each heartbeat.</param>
internal sealed record SessionInfo(string Id, string Owner, TimeSpan Duration, long Heartbeat);
