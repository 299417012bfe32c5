namespace CasPaxos.Registers;

/// <summary>The result of a conditional change, with one state of the register: its value and its ETag.</summary>
/// <typeparam name="T">The type of its values.</typeparam>
/// <param name="Applied">False if the change was refused. <paramref name="Current"/> then shows why.</param>
/// <param name="Current">The state that the change made, or the state for which it was refused.</param>
/// <param name="Recovered">
/// True if an earlier request of the same change had this result, and its answer was lost. Others may have changed the
/// register since. If the change was applied, <paramref name="Current"/> is still the state that it made. If that state
/// belongs to a creation that was deleted since, its ETag matches no state, so a change that expects it is refused.
/// </param>
public readonly record struct WriteResult<T>(bool Applied, RegisterState<T> Current, bool Recovered = false);
