namespace CasPaxos.Coordination;

/// <summary>A process or a caller has too many watches. The message names the limit.</summary>
public sealed class WatchLimitException(string message) : InvalidOperationException(message);
