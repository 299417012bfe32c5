using CasPaxos.Orleans.Direct.Moving;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>Makes the reminder table for the phase of this silo, and puts the move into the lifecycle.</summary>
internal sealed class ReminderMove : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly IServiceProvider _services;
    private readonly MovePhase _phase;
    private readonly CasPaxosReminderTable _plain;
    private readonly Lazy<IReminderTable> _source;

    public ReminderMove(
        string serviceId,
        CasPaxosReminderOptions options,
        IRegisterClient registers,
        IMoveMembers members,
        IServiceProvider services)
    {
        (_services, _phase, _source) = (services, options.MovePhase, new(FindSource));
        var gate = new MoveGate(new(serviceId, null, null), _phase, registers, members, options.Timeout);
        _plain = new CasPaxosReminderTable(
            new AdmittedRegisters(registers, gate),
            serviceId,
            options.Timeout,
            services.GetRequiredService<ILogger<CasPaxosReminderTable>>())
        {
            LeavesMarkers = _phase != MovePhase.None,
        };
        var moving = _phase is MovePhase.Prepare or MovePhase.Move
            ? new MovingReminderTable(_source, _plain, gate)
            : null;
        Table = moving ?? (IReminderTable)_plain;
        Watch = new(gate, options.StartTimeout, services.GetRequiredService<ILogger<MoveWatch>>())
        {
            Copy = moving is null ? null : moving.CopyAsync,
            CleanUp = _plain.DeleteMarkersAsync,
        };
    }

    public IReminderTable Table { get; }

    public MoveWatch Watch { get; }

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (_services.GetRequiredService<IReminderTable>() == Table)
        {
            _ = Table is MovingReminderTable ? _source.Value : null; // Fails before the silo has joined.
            Watch.Participate(lifecycle);
        }
        else if (_phase != MovePhase.None)
        {
            throw new OrleansConfigurationException(
                "The reminders have a MovePhase, but another reminder service was added later. Add the old service " +
                "first, and call UseCasPaxosReminders after it.");
        }
    }

    public void Dispose()
    {
        Watch.Dispose();
        _plain.Dispose();
    }

    private IReminderTable FindSource() =>
        _services.GetServices<IReminderTable>().LastOrDefault(table => table != Table)
        ?? throw new OrleansConfigurationException(
            $"The reminders have MovePhase {_phase}, but the silo has no other reminder service to move from. Add " +
            "the old service, such as UseAdoNetReminderService, before UseCasPaxosReminders.");
}
