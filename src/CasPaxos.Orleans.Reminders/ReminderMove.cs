using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Moving;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>Makes the reminder table for the phase of this silo, and puts the move into the lifecycle.</summary>
internal sealed class ReminderMove : SiloMove, ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly IServiceProvider _services;
    private readonly CasPaxosReminderTable _plain;
    private readonly Lazy<IReminderTable> _source;

    public ReminderMove(
        string serviceId,
        CasPaxosReminderOptions options,
        IRegisterClient registers,
        IMoveMembers members,
        IServiceProvider services)
        : base(new(serviceId, null, null), options.MovePhase, options, registers, members, services)
    {
        (_services, _source) = (services, new(FindSource));
        _plain = new CasPaxosReminderTable(
            Registers, serviceId, options.TimeLimit, services.GetRequiredService<ILogger<CasPaxosReminderTable>>())
        {
            LeavesMarkers = Gate.Phase != MovePhase.None,
            RangeReads = new(services),
        };
        var moving = HasSource ? new MovingReminderTable(_source, _plain, Gate) : null;
        Table = moving ?? (IReminderTable)_plain;
        Watch.Copy = moving is null ? null : moving.CopyAsync;
        Watch.CleanUp = _plain.DeleteMarkersAsync;
    }

    public IReminderTable Table { get; }

    /// <summary>The table in registers, which during a move is only a part of <see cref="Table"/>.</summary>
    public CasPaxosReminderTable Plain => _plain;

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (_services.GetRequiredService<IReminderTable>() == Table)
        {
            _ = Table is MovingReminderTable ? _source.Value : null; // Fails before the silo has joined.
            Watch.Participate(lifecycle);
            Registers.Find<HostedRegisters>()?.Needs.Add("reminders");
        }
        else if (Gate.Phase != MovePhase.None)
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
            $"The reminders have MovePhase {Gate.Phase}, but the silo has no other reminder service to move from. " +
            "Add the old service, such as UseAdoNetReminderService, before UseCasPaxosReminders.");
}
