using CasPaxos.Registers;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Finds the silos of a service that may run grains. Nobody declares the silos of a killed cluster dead if the next one
/// has another cluster id.
/// </summary>
internal static class RunningSilos
{
    /// <summary>A cluster has ended if all its heartbeats are so old. Orleans writes one every 30 s.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromMinutes(15);

    /// <param name="membership">The tables and heartbeats of the service, with their values.</param>
    /// <param name="now">The time of this machine. The newest heartbeat must confirm it.</param>
    public static List<string> In(List<ListedRegister> membership, DateTime now)
    {
        var values = membership.ToDictionary(static one => one.Key.Text, static one => one.Value);
        var silos = (
            from table in membership
            where MembershipKeys.IsTable(table.Key)
            from row in MembershipRecord.Decode(table.Key, new Snapshot(table.ETag, table.Value)).Rows
            where row.Status.MayRunGrains()
            let heartbeat = values.GetValueOrDefault(MembershipKeys.AlivePrefixOf(table.Key.Text) + row.Silo)
            let seen = HeartbeatFormat.TryDecode(heartbeat) ?? row.AliveTime
            select (Table: table.Key, row.Address, Seen: seen)).ToList();
        var newest = silos.Select(static silo => silo.Seen).DefaultIfEmpty().Max();
        var living = silos.Where(silo => now - silo.Seen < Silence || newest - silo.Seen < Silence)
            .Select(static silo => silo.Table).ToHashSet();

        // Only one process can have an address.
        return
        [
            .. silos.Where(silo => living.Contains(silo.Table)).Select(static silo => silo.Address)
                .GroupBy(static address => address.Endpoint)
                .Select(static same => same.MaxBy(static address => address.Generation)!.ToParsableString()),
        ];
    }
}
