namespace CasPaxos.Registers.Erasing;

/// <summary>
/// What a sweep has seen, for the next sweep. Anything that is still in the same state is not being worked on.
/// </summary>
/// <param name="before">The observations of the previous sweep; null for the first one.</param>
internal sealed class SweepObservations<TKey, TState>(SweepObservations<TKey, TState>? before)
    where TKey : notnull
    where TState : struct
{
    /// <summary>Further observations are kept when there is room.</summary>
    private const int Most = 100_000;

    private readonly Dictionary<TKey, TState>? _before = before?._seen;
    private readonly Dictionary<TKey, TState> _seen = [];

    /// <summary>True if the previous sweep saw the same state.</summary>
    public bool Knew(TKey key, TState state) =>
        Find(key) is { } known && EqualityComparer<TState>.Default.Equals(known, state);

    /// <summary>Returns what the previous sweep saw; null if it saw nothing.</summary>
    private TState? Find(TKey key) => _before is not null && _before.TryGetValue(key, out var known) ? known : null;

    public void Remember(TKey key, TState state)
    {
        if (_seen.Count < Most)
        {
            _seen[key] = state;
        }
    }
}
