using CasPaxos.Coordination;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Web.Pages;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Web;

/// <summary>A page that a tab leads to. The tab of a section leads to the first of its pages.</summary>
internal sealed record TabPage(string Section, string Page);

/// <summary>Knows which pages a visitor's rights allow. The pages still check each request themselves.</summary>
internal sealed class Navigation(
    VisitorRegisters registers, IEnumerable<ReservedPrefix> storages, IOptions<ClusterOptions> cluster)
{
    public List<TabPage> ListTabs(Visit visit)
    {
        (TabPage Tab, bool IsAllowed)[] all =
        [
            (new("Cluster", "cluster"), true),
            (new("Registers", "registers"), MayReadSome("")),
            (new("Grains", "grains"), GrainsPage.PrefixesOf(storages).Any(MayReadSome)),
            (new("Grains", "reminders"), registers.MayRead(visit, new ReminderKeys(cluster.Value.ServiceId).Prefix)),
            (new("Grains", "membership"), visit.IsAdmin),
            (new("Coordination", "coordination"), MayReadSome(CoordinationKeys.Locks)),
            (new("Streams", "streams"), StreamsPage.Prefixes.All(prefix => registers.MayRead(visit, prefix))),
            (new("Operation", "operation"), MayReadSome("")),
        ];
        return [.. from one in all where one.IsAllowed select one.Tab];

        bool MayReadSome(string prefix) => registers.MayRead(visit, visit.FindReadable(prefix));
    }
}
