using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Orleans.Service;
using CasPaxos.Registers.Membership;
using Microsoft.AspNetCore.Http;
using static System.FormattableString;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>The silos, the slots, the load, and changes of the members.</summary>
internal sealed class ClusterPage(ClusterMonitor monitor, IRegisterCluster members, AuditLog audit)
{
    /// <summary>Together with the time limits of the monitor, this shows a dead slot within 2 s.</summary>
    private const int RefreshMilliseconds = 750;

    private static readonly string[] Fields = ["remove", "add", "reason", "rate", "degraded"];
    private static readonly string[] MemberColumns = ["Replica", "Address", "State", "Shard"];

    public async Task<IResult> ShowAsync(Visit visit)
    {
        var cluster = await monitor.ReadAsync(visit.Caller, visit.Aborted);
        var body = H($"""
            <div id="cluster" data-live>{Notice(cluster.Summary, cluster.IsHealthy, works: cluster.HasQuorum)}
            <div>{TeamHealth.ProblemsOf(cluster.Teams)
                .Select(problem => Notice(problem, isGood: false, works: cluster.HasQuorum))}</div>
            {Notice(cluster.StopNote, cluster.MayStop == true, works: cluster.HasQuorum)}
            <div>{from backup in new[] { cluster.Backup, cluster.ContinuousBackup } where backup is not null
                select Notice($"{backup}", !backup.NeedsAttention)}</div>
            <div>{Progress(visit, cluster)}</div>
            <div class="cards">{Pictures.Topology(cluster)}{Charts(cluster.Samples)}</div>
            <div>{Teams(cluster)}</div>{Slots(cluster)}{Nodes(cluster)}{Silos(cluster, Destination.Of(cluster))}
            <div>{Queries(cluster)}</div><div>{Evictions(cluster)}</div>{History(cluster)}
            {Table("Busiest registers", ["Key", "Share of operations"], cluster.Busiest.Select(
                static object?[] (one) => [KeyLink(new RegisterKey(one.Key)), H($"about {one.Share:P0}")]))}</div>
            {(visit.IsAdmin ? ChangeForm(visit) : null)}
            """);
        return new Page(visit, "Cluster", body) { Refresh = ("cluster", RefreshMilliseconds) };
    }

    /// <summary>The first request is always a dry run. Its page has the form that begins the change.</summary>
    public async Task<IResult> ChangeAsync(Visit visit)
    {
        var change = new MemberChange(visit.Number("remove"), visit.Field("add").Trim() is [_, ..] added ? added : null)
        {
            By = visit.Caller.Name!,
            Reason = visit.Field("reason") is [_, ..] reason ? reason : null,
            RegistersPerSecond = visit.Number("rate"),
            AllowDegraded = visit.Field("degraded") is not "",
            IfEpoch = visit.Number("epoch"),
        };
        if (change is { Removed: null, Added: null })
        {
            throw new ArgumentException("Name a replica that leaves, a store that joins, or both.");
        }

        if (change.IfEpoch is not null)
        {
            return await AuditAsync(visit, $"{change}", members.BeginAsync(change));
        }

        var plan = await members.PlanAsync(change, visit.Aborted);
        var fields = Fields.Select(name => Hidden(name, visit.Field(name))).Append(Hidden("epoch", plan.Epoch - 1));
        var (ofHome, columns) = plan.Teams.Count > 1 ? (" of shard 0", 4) : ("", 3);
        var body = H($"""
            {Notice("The change is possible. Nothing was changed yet.", isGood: true)}
            {Facts(
                ("Registers to copy", plan.Change?.Total is { } total ? Invariant($"about {total:N0}") : null),
                ($"Prepare quorum{ofHome}", plan.PrepareQuorum),
                ($"Accept quorum{ofHome}", plan.AcceptQuorum),
                ("Weights", plan.Members.Any(static member => member.Weight > 1)
                    ? string.Join(' ', plan.Members.Select(static member => member.Weight))
                    : null))}
            {Table("Members", MemberColumns[..columns], plan.Members.Select(
                member => new object?[] { member.Slot, member.Address, member.State, member.Team }[..columns]))}
            {Form(visit, "change", H($"{fields}<button>Begin the change</button>{Link("Cancel", "cluster")}"))}
            """);
        return new Page(visit, "Dry run", body) { Section = "Cluster" };
    }

    public async Task<IResult> AbortAsync(Visit visit) =>
        $"{(await members.ReadAsync(visit.Aborted)).Change?.Id}" == visit.Query("change")
            ? await AuditAsync(visit, "abort", members.AbortAsync(visit.Caller.Name))
            : throw new InvalidOperationException("That change is no longer under way.");

    private static Html Charts(IReadOnlyList<Sample> samples) => H($"""
        {Pictures.Chart(
            "Operations a second", samples, ("applied", one => one.Applied), ("refused", one => one.Refused))}
        {Pictures.Chart("Latency in ms", samples, ("median", one => one.Median), ("99 %", one => one.P99))}
        {Pictures.Chart(
            "Failures a second",
            samples,
            ("unavailable", one => one.Unavailable),
            ("unknown", one => one.Unknown),
            ("faulted", one => one.Faulted))}
        """);

    private static Html? Teams(Overview cluster) => cluster.Teams is not { } teams ? null : Table(
        "Shards",
        Overview.TeamColumns,
        teams.Select(static object?[] (one) =>
            [one.Team.Number, Badge(one.State, one.IsWhole, one.HasQuorum), .. Overview.FiguresOf(one)]));

    private static Html Slots(Overview cluster) => H($"""
        {Table("Replicas", cluster.SlotColumns, cluster.Slots.Select(
            object?[] (slot) => [slot.Slot, Badge(slot.Health, slot.Problem is null), .. cluster.FiguresOf(slot)]))}
        <p class="hint">{cluster.LagNote}</p>
        <div>{from slot in cluster.Slots
            where slot.Problem is not null
            select H($"""<p class="notice bad">Replica {slot.Slot} is down. {slot.Problem}</p>""")}</div>
        """);

    private static Html Nodes(Overview cluster) => H($"""
        <div>{(cluster.NodeRows.Any() ? Table("Nodes", NodeTable.Columns, cluster.NodeRows) : (Html?)null)}
        {cluster.Warnings.Select(static warning => H($"""<p class="notice degraded">{warning}</p>"""))}</div>
        """);

    private static Html Silos(Overview cluster, List<Destination> destinations) => Table(
        "Silos",
        ["Silo", "State", "Role", .. destinations.Select(static one => one.Column), "Version"],
        cluster.Silos.Select(object?[] (silo) =>
        [
            silo.Name,
            Badge(silo.Health, silo.Ways is not null),
            silo.Role ?? "unknown",
            .. destinations.Select(one => one.Describe(silo)),
            silo.Version,
        ]));

    private static Html? Evictions(Overview cluster) => cluster.Evictions is not [_, ..] notes ? null : Table(
        "Evictions",
        ["Time", "Silo", "Decision", "By", "Why"],
        notes.Select(static object?[] (one) =>
            [$"{one.At:u}", one.Silo, one.IsRefused ? "refused" : "evicted", one.By, one.Reason]));

    private static Html? Queries(Overview cluster) => cluster.Silos.All(silo => silo.Queries is null) ? null : Table(
        "Views and projections",
        ["Name", "Silo", "Lag", "Failed keys"],
        cluster.Silos.SelectMany(static silo => silo.Queries ?? [], static object?[] (silo, one) =>
        [
            one.Name,
            silo.Name,
            Badge(Invariant($"{one.LagSeconds:N1} s"), !one.IsFailing),
            Badge(Invariant($"{one.FailedKeys:N0}"), one.FailedKeys == 0, works: true),
        ]));

    private static Html History(Overview cluster) => H($"""
        <div>{(cluster.History is not [_, ..] events ? (Html?)null : Table(
            "Changes of the members",
            ["Time", "By", "What", "Why"],
            events.Select(static object?[] (one) =>
                [$"{one.At:u}", one.By, one.What, one.Reason ?? ""])))}
        <p class="hint">{cluster.Healing ?? ""}</p></div>
        """);

    private static Html? Progress(Visit visit, Overview cluster) => cluster.Change is not { } change ? null : H($"""
        <div class="card"><label>{cluster.Describe(change)}
        {(change.Total is not { } total ? H($"<progress></progress>")
            : H($"""<progress value="{change.Registers}" max="{Math.Max(total, change.Registers + 1)}"></progress>"""))}
        </label>
        {(!visit.IsAdmin ? null
            : Form(visit, Url("abort", ("change", change.Id)), H($"<button>Abort the change</button>")))}
        </div>
        """);

    public static Html ChangeForm(Visit visit) => H($"""
        <h2>Change the members</h2><div class="card">{Form(visit, "change", H($"""
            {Input(visit, "Replica that leaves", "remove")}{Input(visit, "Address of an empty store that joins", "add")}
            {Input(visit, "Reason", "reason")}{Input(visit, "Registers a second", "rate")}
            {Checkbox("Even if another replica is down", "degraded", visit.Field("degraded") is not "")}
            <button>Dry run</button>
            """))}</div>
        """);

    private async Task<IResult> AuditAsync(Visit visit, string what, Task change)
    {
        await change.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        audit.ChangedMembers(visit.Caller, what, change.Exception?.InnerException?.Message ?? "done in the console");
        await change;
        return Results.Redirect("cluster");
    }
}
