using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Reads a state from the source of a move. Orleans works with providers that never set
/// <see cref="IGrainState{T}.RecordExists"/>, and their states must not count as absent.
/// </summary>
internal sealed class SourceState<T>(Func<T> create, IGrainStorageSerializer serializer) : IGrainState<T>
{
    private bool? _exists;

    public T? State { get; set; } = create();

    public string? ETag { get; set; }

    public bool RecordExists
    {
        get => _exists == true;
        set => _exists = value;
    }

    /// <summary>Lets the source fill this object, and returns what it has found.</summary>
    public async Task<GrainState<T>> ReadAsync(Func<IGrainState<T>, Task> read)
    {
        var (given, empty) = (State, create());
        await read(this);
        return new() { State = State, ETag = ETag, RecordExists = _exists ?? HasContent() };

        // Two empty states differ if they contain the time or a new id. Then only the source's traces can tell.
        bool HasContent() => State is not null && (HasOtherFields() || (!AreSame(State, empty)
            && (!string.IsNullOrEmpty(ETag) || !ReferenceEquals(State, given) || AreSame(empty, create()))));

        // The serializer is that of the target, and may not see all that the source has stored.
        bool HasOtherFields() => empty is not null
            && StateGraph.FindDifference(empty, State, StateGraph.FindDifferences(empty, create())) is not null;
    }

    private bool AreSame(T left, T right) =>
        serializer.Serialize(left).ToMemory().Span.SequenceEqual(serializer.Serialize(right).ToMemory().Span);
}
