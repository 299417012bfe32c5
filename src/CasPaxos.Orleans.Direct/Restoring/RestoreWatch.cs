using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Tells a running silo that its cluster was restored. It reads nothing until the version floor has risen, as it does
/// with the beginning of each restore (rule 30). Not safe for concurrent use.
/// </summary>
internal sealed class RestoreWatch(IRegisterClient registers)
{
    private long _floor;

    /// <summary>True once for each restore, also for one that had ended before the first call.</summary>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public async Task<bool> HasEndedAsync(CancellationToken cancellationToken)
    {
        if (registers.Find<HostedRegisters>() is not { IsOpen: true } hosted
            || hosted.Client.Configuration.Floors.Version <= _floor)
        {
            return false;
        }

        var record = await new MembershipChanges(hosted.Client, new()).ReadAsync(cancellationToken);
        if (RestoreState.FindPending(record) is not null)
        {
            return false;
        }

        _floor = record.Configuration.Floors.Version;
        return true;
    }
}
