using System.Globalization;
using System.Net;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>A membership table in memory, with only reads of all rows and conditional updates.</summary>
internal sealed class MemoryMembership : IMembershipTable
{
    private readonly List<MembershipEntry> _silos = [];
    private int _version;

    /// <summary>Runs before each read, and may throw.</summary>
    public Action? Reading { get; set; }

    /// <summary>The number of reads so far.</summary>
    public int Reads { get; private set; }

    /// <summary>Adds a silo, and returns its row.</summary>
    public MembershipEntry Add(int port, SiloStatus status, int generation = 1)
    {
        _version++;
        _silos.Add(new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, port, generation),
            Status = status,
        });
        return _silos[^1];
    }

    public Task<MembershipTableData> ReadAll()
    {
        Reading?.Invoke();
        Reads++;
        var copies = _silos.Select(silo => new MembershipEntry
        {
            SiloAddress = silo.SiloAddress,
            Status = silo.Status,
            IAmAliveTime = silo.IAmAliveTime,
        });
        var version = new TableVersion(_version, _version.ToString(CultureInfo.InvariantCulture));
        return Task.FromResult(new MembershipTableData([.. copies.Select(silo => Tuple.Create(silo, ""))], version));
    }

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        if (tableVersion.Version != _version + 1)
        {
            return Task.FromResult(false);
        }

        _version++;
        _silos.Single(silo => silo.SiloAddress.Equals(entry.SiloAddress)).Status = entry.Status;
        return Task.FromResult(true);
    }

    public Task InitializeMembershipTable(bool tryInitTableVersion) => throw new NotSupportedException();

    public Task DeleteMembershipTableEntries(string clusterId) => throw new NotSupportedException();

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => throw new NotSupportedException();

    public Task<MembershipTableData> ReadRow(SiloAddress key) => throw new NotSupportedException();

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => throw new NotSupportedException();

    public Task UpdateIAmAlive(MembershipEntry entry) => throw new NotSupportedException();
}
