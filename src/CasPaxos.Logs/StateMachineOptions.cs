using CasPaxos.Registers;

namespace CasPaxos.Logs;

/// <summary>How a <see cref="ReplicatedStateMachine{TState, TCommand}"/> stores its commands and snapshots.</summary>
/// <typeparam name="TState">The type of the state.</typeparam>
/// <typeparam name="TCommand">The type of the commands.</typeparam>
public sealed class StateMachineOptions<TState, TCommand>
{
    /// <summary>
    /// After so many commands, a snapshot is saved, and those before the previous one are removed. Default 1,000; 1 or
    /// more. With a small value, racing replicas may not find out whether a command was applied.
    /// </summary>
    public int SnapshotEvery { get; init; } = 1000;

    /// <summary>Converts snapshots. Default: JSON.</summary>
    public IRegisterSerializer<TState> StateSerializer { get; init; } = new JsonRegisterSerializer<TState>();

    /// <summary>Converts commands. Default: JSON.</summary>
    public IRegisterSerializer<TCommand> CommandSerializer { get; init; } = new JsonRegisterSerializer<TCommand>();
}
