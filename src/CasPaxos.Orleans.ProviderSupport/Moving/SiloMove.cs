using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Moving;

/// <summary>The parts of a move that grain storages and reminders have in common.</summary>
internal abstract class SiloMove
{
    protected SiloMove(
        MoveSubject subject,
        MovePhase phase,
        DirectRegisterOptions options,
        IRegisterClient registers,
        IMoveMembers members,
        IServiceProvider services)
    {
        Gate = new(subject, phase, registers, members, options.TimeLimit);
        Watch = new(
            Gate, options.StartTimeout, JobRunner.Of(services), services.GetRequiredService<ILogger<MoveWatch>>());
        Registers = new AdmittedRegisters(registers, Gate);
    }

    public MoveGate Gate { get; }

    public MoveWatch Watch { get; }

    /// <summary>The registers of the data. They refuse a silo in a wrong phase.</summary>
    public IRegisterClient Registers { get; }

    protected bool HasSource => Gate.Phase is MovePhase.Prepare or MovePhase.Move;
}
