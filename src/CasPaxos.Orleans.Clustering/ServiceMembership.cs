using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;

namespace CasPaxos.Orleans;

/// <summary>Reads the membership of other Orleans clusters in the same registers.</summary>
/// <param name="registers">The registers of this silo's membership.</param>
/// <param name="timeout">The longest time for an operation on a register.</param>
internal sealed class ServiceMembership(IRegisterClient registers, TimeLimit timeout)
{
    public IRegisterClient Registers => registers;

    /// <summary>The longest time between two stored heartbeats of a running silo, while they are read.</summary>
    public TimeSpan StoredHeartbeatPeriod { get; set; }

    /// <summary>Returns the gateways of a cluster; none if it has no table.</summary>
    public async Task<IReadOnlyList<(Uri Uri, int Zone)>> ReadGatewaysAsync(
        string serviceId, string clusterId, CancellationToken cancellationToken)
    {
        RegisterKey table;
        try
        {
            table = new MembershipKeys(serviceId, clusterId).Table;
        }
        catch (ArgumentException)
        {
            return []; // The ids are too long for a key.
        }

        return (await ReadAsync(table, cancellationToken)).Gateways;
    }

    private async Task<MembershipRecord> ReadAsync(RegisterKey table, CancellationToken cancellationToken)
    {
        try
        {
            return MembershipRecord.Decode(table, await registers.ReadAsync(table, timeout, cancellationToken));
        }
        catch (InvalidDataException)
        {
            return MembershipRecord.Empty; // That cluster reports its invalid table, which must not stop this one.
        }
    }
}
