using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>Reads the membership of other Orleans clusters in the same registers.</summary>
/// <param name="registers">The registers of this silo's membership.</param>
/// <param name="own">The cluster of this silo.</param>
/// <param name="timeout">The longest time for an operation on a register.</param>
internal sealed class ServiceMembership(IRegisterClient registers, ClusterOptions own, TimeLimit timeout)
    : IServiceMembership
{
    public IRegisterClient Registers => registers;

    /// <summary>The other clusters are assumed to have the settings of this one.</summary>
    public TimeSpan StoredHeartbeatPeriod { get; set; }

    public async Task<Dictionary<SiloAddress, ETag>> ReadHeartbeatsAsync(
        IReadOnlyCollection<SiloAddress> silos, CancellationToken cancellationToken)
    {
        Dictionary<SiloAddress, ETag> heartbeats = [];
        var prefix = new MembershipKeys(own.ServiceId, "").Table.Text;
        var listed = await registers.ListReadableAsync(new ListQuery(prefix), static _ => { }, cancellationToken)
            .ToDictionaryAsync(static one => one.Key, static one => one.ETag, cancellationToken: cancellationToken);
        foreach (var table in listed.Keys.Where(MembershipKeys.IsTable).Except([new MembershipKeys(own).Table]))
        {
            var living = (await ReadAsync(table, cancellationToken)).Living.Select(static row => row.Address)
                .Intersect(silos).ToList();
            if (living.Count > 0)
            {
                var other = new ClusterOptions
                {
                    ServiceId = own.ServiceId,
                    ClusterId = Uri.UnescapeDataString(table.Text[prefix.Length..]),
                };
                var keys = new MembershipKeys(other);
                living.ForEach(silo => heartbeats[silo] = listed.GetValueOrDefault(keys.AliveOf(silo)));
                await new CasPaxosMembershipTable(registers, other, timeout, NullLogger.Instance)
                    .RequestHeartbeatsAsync(cancellationToken);
            }
        }

        return heartbeats;
    }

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
