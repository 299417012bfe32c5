namespace CasPaxos.Coordination;

/// <summary>The winner of an election.</summary>
/// <param name="Value">The value with which it campaigned.</param>
/// <param name="Owner">See <see cref="CoordinationOptions.Owner"/>.</param>
/// <param name="Term">The number of its fencing token. Later leaders have greater terms.</param>
public sealed record Leader(string? Value, string Owner, long Term);
