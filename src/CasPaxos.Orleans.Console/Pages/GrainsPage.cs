using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>What Orleans stores: the states of grains, their reminders, and the membership.</summary>
internal sealed class GrainsPage(
    VisitorRegisters registers,
    IRegisterClient client,
    IEnumerable<ReservedPrefix> storages,
    IMembershipTable membership,
    ContinuousSettings backup,
    IOptions<ClusterOptions> cluster,
    IServiceProvider services)
{
    private static readonly string[] StateHeads = ["Type", "Id", "State", "Version", "Expires"];

    public static IEnumerable<string> PrefixesOf(IEnumerable<ReservedPrefix> storages) =>
        storages.Select(static one => one.Text).DefaultIfEmpty(ReservedKeys.Grains).Distinct();

    public static Html SearchForm(Visit visit) => H($"""
        <form action="{visit.Page}" class="card">{SearchInput("Grain type or class", "type", visit.Query("type"))}
        {SearchInput("Id: string, Guid or integer", "id", visit.Query("id"))}<button>Find</button></form>
        <p class="hint">An id alone is looked for in all types. Orleans stores integers in hexadecimal digits.</p>
        """);

    public async Task<IResult> ShowStatesAsync(Visit visit)
    {
        var (type, id, parts) = (visit.Query("type").Trim(), visit.Query("id"), new List<Html?>());
        var service = cluster.Value.ServiceId;
        var readable =
            PrefixesOf(storages).Where(prefix => registers.MayRead(visit, visit.FindReadable(prefix))).ToList();
        if (readable is [])
        {
            registers.DemandRead(visit, PrefixesOf(storages).First());
        }

        var search = type is "" && id is "" ? null : await GrainSearch.RunAsync(visit, service, services);
        if (search is { IsPartial: true })
        {
            parts.Add(Notice("The search took too long. Generic types and very long ids may be missing.", false));
        }

        foreach (var storage in readable.Select(static prefix => prefix[..^1]))
        {
            var all = GrainStateKey.PrefixOf(storage, service);
            parts.Add(search is not null ? await ListStatesAsync(visit, storage, search)
                : registers.MayRead(visit, all) ? await ListTypesAsync(visit, all)
                : null);
        }

        parts.Add(await new JournaledGrains(registers, client, service).ShowAsync(visit, search));
        var past = backup.IsOn && visit.IsAdmin && type is not "" && id is not "" ? HistoryPage.Form(visit) : null;
        return Frame(visit, "Grains", H($"{SearchForm(visit)}{parts}{past}"));
    }

    public async Task<IResult> ShowRemindersAsync(Visit visit)
    {
        var (keys, type, id) = (new ReminderKeys(cluster.Value.ServiceId), visit.Query("type"), visit.Query("id"));
        if (type is not "" && id is "")
        {
            throw new ArgumentException("Reminders are stored by grain. Add an id, or leave the type out.");
        }

        var prefixes = id is "" ? [keys.Prefix]
            : (await GrainSearch.RunAsync(visit, cluster.Value.ServiceId, services)).Grains
                .Select(static grain => new GrainKeys(grain.Service, grain.Id).Reminders);
        var page = await ListAsync(visit, prefixes, withValues: true);
        var table =
            Table("Stored reminders", ["Grain", "Name", "First due", "Period"], page.Registers.Select(Describe));
        return Frame(visit, "Reminders", H($"{SearchForm(visit)}{table}{Pager(visit, page)}"));
    }

    public async Task<IResult> ShowMembershipAsync(Visit visit)
    {
        visit.Caller.Demand(AccessRights.Admin);
        var table = await membership.ReadAllAsync(visit.Aborted);
        var rows = table.Members.Select(static row => row.Item1).OrderBy(static silo => (silo.Status, silo.SiloName));
        return Frame(visit, "Membership", Table(
            $"Version {table.Version.Version}",
            ["Silo", "State", "Address", "Started", "Last heartbeat", "Suspected by"],
            rows.Select(static object?[] (silo) =>
            [
                silo.SiloName,
                Badge($"{silo.Status}".ToLowerInvariant(), silo.Status == SiloStatus.Active),
                Code(silo.SiloAddress),
                $"{silo.StartTime:u}",
                $"{silo.IAmAliveTime:u}",
                silo.SuspectTimes is [_, ..] votes ? string.Join(", ", votes.Select(static vote => vote.Item1)) : null,
            ])));
    }

    private async Task<Html> ListTypesAsync(Visit visit, string service)
    {
        var (types, after) = await registers.ListFoldersAsync(visit, service, visit.Query("after"));
        var links = types.Select(type => Uri.UnescapeDataString(type[..^1]) is [_, ..] name
            ? Link(Name(name), Url("grains", ("type", name)))
            : Link("States with very long names", Url("registers", ("prefix", service + type))));
        return H($"""
            {Table($"Types in {service}", ["Grain type"], links.Select(static object?[] (link) => [link]))}
            {Pager(visit, after, "after")}
            """);
    }

    private async Task<Html> ListStatesAsync(Visit visit, string storage, GrainSearch search)
    {
        var prefixes =
            from grain in search.Grains
            let prefix = grain.Key is null
                ? GrainStateKey.PrefixOf(storage, grain.Service, grain.Type)
                : GrainStateKey.PrefixOf(storage, grain.Service, grain.Id)
            where Encoding.UTF8.GetByteCount(prefix) <= RegisterKey.BytesMax
            select prefix;
        var times = await DueTimes.ReadAsync(registers.Client, storages, visit.Aborted);
        var page = await ListAsync(visit, prefixes, withValues: times.HasAny);
        List<(ListedRegister Register, GrainOwner? Owner)> states =
        [
            .. search.Hashed.Where(one => GrainKeys.StorageOf(one.Register.Key.Text) == storage),
            .. page.Registers.Select(static one => (one, GrainOwner.Of(one.Key.Text, default))),
        ];
        var due = await Task.WhenAll(states.Select(one => times.DescribeAsync(one.Register, visit.Aborted)));
        var heads = StateHeads[..^(due.Any(static text => text is not null) ? 0 : 1)];
        var rows = states.Zip(due, (one, time) => Describe(one.Register, one.Owner, time, search)[..heads.Length]);
        var title = $"States in {GrainStateKey.PrefixOf(storage, cluster.Value.ServiceId)}";
        return H($"{Table(title, heads, rows)}{Pager(visit, page)}");
    }

    private static object?[] Describe(ListedRegister state, GrainOwner? owner, string? due, GrainSearch search)
    {
        if (owner is null)
        {
            return [null, null, KeyLink(state.Key), state.ETag.Version, due];
        }

        var id = Utf8.IsValid(owner.Id.Key.AsSpan()) ? owner.Key : GrainStateKey.Escape(owner.Id.Key.AsSpan());
        var url = Url("grains", ("type", owner.Type), ("id", search.AsTyped(owner.Id.Type, id)));
        var grain = Link(Name(search.Describe(owner.Id.Type, id)), url);
        return [Name(owner.Type), grain, KeyLink(state.Key, owner.Name), state.ETag.Version, due];
    }

    private async Task<RegisterPage> ListAsync(Visit visit, IEnumerable<string> prefixes, bool withValues)
    {
        // A text may also mean grains beyond the visitor's rights. It is refused only if it means no others.
        var wanted = prefixes.Distinct().ToList();
        var allowed = wanted.FindAll(prefix => registers.MayRead(visit, prefix));
        var pages = await Task.WhenAll((allowed is [] ? wanted : allowed)
            .Select(prefix => registers.ListAsync(visit, prefix, visit.Query("after"), withValues)));

        // The next page begins after one key for all prefixes, so this one must end there.
        var next = pages.Min(static page => page.Next);
        return new([.. pages.SelectMany(static page => page.Registers).Where(one => !(one.Key > next))], next)
        {
            Unreadable = [.. pages.SelectMany(static page => page.Unreadable)],
        };
    }

    private static object?[] Describe(ListedRegister stored)
    {
        try
        {
            var one = Registers.Maintenance.Documents.Read<Reminder>(stored.Value.Span);
            return [Name(one.Grain), KeyLink(stored.Key, one.Name), $"{one.StartAt:u}", one.Period];
        }
        catch (JsonException)
        {
            return [Badge("unknown format", isGood: false), KeyLink(stored.Key), null, null];
        }
    }

    private static Page Frame(Visit visit, string title, Html content)
    {
        var tabs =
            from tab in visit.Tabs
            where tab.Section is "Grains"
            let name = tab.Page is "grains" ? "States" : CultureInfo.InvariantCulture.TextInfo.ToTitleCase(tab.Page)
            select Tab(name, tab.Page, tab.Page == visit.Page);
        var body = H($"""<nav aria-label="Data of Orleans">{tabs}</nav>{content}""");
        return new(visit, title, body) { Section = "Grains" };
    }

    private sealed record Reminder(string Grain, string Name, DateTime StartAt, TimeSpan Period);
}
