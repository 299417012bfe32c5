using CasPaxos.Changes;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Failover;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Admin;

/// <summary>A silo that is dead in the membership.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Address">Its address and generation.</param>
/// <param name="WasDead">True if it was dead before the request.</param>
internal sealed record EvictedSilo(string Name, SiloAddress Address, bool WasDead);

/// <summary>
/// Evicts a silo for an operator, by the rules of the guard. It writes the membership itself, so it needs no silo that
/// answers.
/// </summary>
/// <param name="cluster">The registers that have the membership.</param>
/// <param name="serviceId">Null for all services.</param>
/// <param name="clusterId">Null for all Orleans clusters.</param>
internal sealed class SiloEviction(AdminCluster cluster, string? serviceId, string? clusterId = null)
{
    private const int ListedMax = 20;

    private static readonly TimeSpan StatusMax = TimeSpan.FromSeconds(3);

    /// <summary>The cluster whose nodes may end with their silos; null if it is that of the membership.</summary>
    public AdminCluster? Nodes { get; init; }

    private static TimeLimit Timeout => TimeLimit.WhileQuorumAnswers;

    private RegisterClient Registers => cluster.Client;

    /// <param name="silo">A name, or an address with or without its generation.</param>
    /// <param name="stop">Stops waiting.</param>
    public async Task<EvictedSilo> RunAsync(string silo, CancellationToken stop)
    {
        var (key, chosen) = Choose(await ListAsync(stop), silo);
        while (true)
        {
            var stored = await Registers.ReadAsync(key, Timeout, stop);
            var table = MembershipRecord.Decode(key, stored);
            if (table.Find(chosen.Address) is not { Status: not SiloStatus.Dead } row)
            {
                await RequestHeartbeatsAsync(key, stop); // An earlier attempt may have ended before it.
                return new(chosen.SiloName ?? "", chosen.Address, WasDead: true);
            }

            // The decision holds only for the version that is swapped, so that no other eviction is overlooked.
            var now = Registers.Time.GetUtcNow().UtcDateTime;
            await CheckAsync(table, row, now, stop);
            var entry = row.ToEntry(row.AliveTime);
            entry.Status = SiloStatus.Dead;
            entry.AddSuspector(SiloAddress.Zero, now);
            var changed = table.Update(row, entry, table.Version + 1, row.AliveSeen);
            var swap = new Change.CompareAndSwap(stored.ETag, changed.Encode());
            if (await Registers.DecideAsync(key, swap, Timeout, stop) is Outcome.Applied)
            {
                await RequestHeartbeatsAsync(key, stop);
                return new(entry.SiloName, entry.SiloAddress, WasDead: false);
            }
        }
    }

    private static bool IsNamed(MembershipRow row, string text) =>
        text == row.SiloName || text == row.Silo || text == $"{row.Address}" || text == $"{row.Address.Endpoint}";

    private static string Show(IEnumerable<(RegisterKey Table, MembershipRow Row)> silos) =>
        silos.Select(static one => ShellText.Escape($"{one.Row.SiloName} ({one.Row.Silo})")).ToList() is var all
            && all.Count > ListedMax
            ? $"{string.Join(", ", all[..ListedMax])} and {all.Count - ListedMax} more"
            : string.Join(", ", all);

    private static (RegisterKey Table, MembershipRow Row) Choose(
        List<(RegisterKey Table, MembershipRow Row)> all, string silo)
    {
        var living = all.FindAll(static one => one.Row.Status != SiloStatus.Dead);
        var (named, shown) = (living.FindAll(one => IsNamed(one.Row, silo)), ShellText.Escape(silo));
        if (named.Count > 1)
        {
            throw AdminException.Invalid($"Several silos are called '{shown}': {Show(named)}. Give a whole address.");
        }

        if (named is [var only])
        {
            return only;
        }

        return all.FindAll(one => IsNamed(one.Row, silo)) is [.., var dead] ? dead : throw new AdminException(
            AdminFailure.NotFound,
            living is []
                ? "These registers have the membership of no such silos. Check the ids of the service and the " +
                    "cluster. If another provider holds the membership, call Orleans' TryKill."
                : $"No silo is called '{shown}'. The silos are: {Show(living)}.");
    }

    private static async Task<SlotReport> AskAsync(int number, OpenedSlot? slot, CancellationToken stop)
    {
        SlotStatus? status = null;
        try
        {
            status = slot is null ? null : await slot.StatusAsync(stop).WaitAsync(StatusMax, stop);
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or TimeoutException)
        {
            // It does not count for a quorum.
        }

        var isNode = slot is null || SlotAddresses.IsNode(slot.Address);
        var silo = isNode ? status?.Store?.Silo : null;
        return new(number, isNode, silo, silo is not null, status is { Serves: true });
    }

    /// <summary>Nobody gossips the change. Silos that find a new heartbeat request look at the table.</summary>
    private Task<Outcome> RequestHeartbeatsAsync(RegisterKey table, CancellationToken stop) => Registers.PutAsync(
        new RegisterKey(MembershipKeys.AlivePrefixOf(table.Text) + SiloAddress.Zero.ToParsableString()),
        HeartbeatFormat.Encode(Registers.Time.GetUtcNow().UtcDateTime),
        stop);

    private async Task<List<(RegisterKey Table, MembershipRow Row)>> ListAsync(CancellationToken stop)
    {
        var service = serviceId is null ? "" : $"{Uri.EscapeDataString(serviceId)}/";
        var ending = clusterId is null ? "" : $"/{Uri.EscapeDataString(clusterId)}";
        var query = new ListQuery(ReservedKeys.Membership + service) { WithValues = true };
        return
        [
            .. from table in await Registers.ListAllAsync(query, stop).ToListAsync(stop)
               where MembershipKeys.IsTable(table.Key) && table.Key.Text.EndsWith(ending, StringComparison.Ordinal)
               from row in MembershipRecord.Decode(table.Key, new Snapshot(table.ETag, table.Value)).Rows
               select (table.Key, row),
        ];
    }

    private async Task CheckAsync(MembershipRecord table, MembershipRow row, DateTime now, CancellationToken stop)
    {
        // A silo takes a table without living silos for damage, and would run on.
        if (table.Living.Count() == 1)
        {
            throw AdminException.Refuse("This is the last silo of its cluster. End its process instead.");
        }

        var nodes = Nodes ?? cluster;
        var configuration = nodes.Client.Configuration;
        var slots = nodes.Open(configuration);
        var survey = new SlotSurvey(
            [.. configuration.Views.Union(configuration.Teams)],
            await Task.WhenAll(configuration.All.ToList().Select(slot => AskAsync(slot, slots[slot], stop))));
        var facts = new EvictionCase(row.Silo, EvictionCause.Request, SiloRows.Of(table, now), survey, now);
        if (EvictionRules.FindObstacle(facts) is { } obstacle)
        {
            throw AdminException.Refuse(obstacle == EvictionObstacle.Quorum
                ? "A quorum needs the node of this silo. Bring the other nodes back first."
                : $"A third of the silos, or {EvictionRules.MassCount}, were evicted in the last five minutes. " +
                    "Start them again first.");
        }
    }
}
