namespace CasPaxos.Orleans.Storage;

/// <summary>A grain with a copy of its stored state.</summary>
/// <typeparam name="TState">The type of the state.</typeparam>
/// <param name="state">The state.</param>
public sealed class ListedGrainState<TState>(TState state) : ListedGrain
{
    /// <summary>The state as stored. An active grain may have changes that it has not written yet.</summary>
    /// <exception cref="InvalidDataException">There is a <see cref="ListedGrain.Failure"/>.</exception>
    public TState State => Failure is null
        ? state
        : throw new InvalidDataException($"The state of grain {GrainId} cannot be read: {Failure.Message}", Failure);

    /// <summary>
    /// The stored <see cref="StateVersionAttribute">version</see>, from which <see cref="State"/> was upgraded; 0 if
    /// the register is damaged.
    /// </summary>
    public int StoredVersion { get; init; }
}
