using CasPaxos.Coordination;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Coordinating;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using Microsoft.AspNetCore.Http;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>One register: its value, and for admins its copy at each slot.</summary>
internal sealed class DetailPage(
    VisitorRegisters registers,
    LogView logs,
    IRegisterClient client,
    Coordinator coordinator,
    ClientWatches watches,
    AuditLog audit,
    IEnumerable<ReservedPrefix> storages)
{
    private const int OperationsMax = 16;
    private const int EntriesMax = 20;

    /// <summary>Ballots can change without a new value, so a live page is also updated after this time.</summary>
    private static readonly TimeSpan FollowTime = TimeSpan.FromSeconds(3);

    /// <summary>A request of a live page names its position, and is answered when the register has left it.</summary>
    public async Task<IResult> ShowAsync(Visit visit)
    {
        registers.DemandRead(visit, visit.Key.Text);
        if (Position.TryParse(visit.Query("after"), out var seen))
        {
            var deadline = coordinator.Hub.Process.Now + FollowTime;
            await watches.CountAsync(
                visit.Caller, isPrefix: false,
                () => coordinator.Hub.NextAsync(visit.Key, seen, deadline, visit.Aborted));
        }

        return await ShowAsync(visit, notice: null);
    }

    /// <summary>A passing notice describes the register, so a live page removes it at the next change.</summary>
    public async Task<IResult> ShowAsync(Visit visit, Html? notice, bool isPassing = false)
    {
        // An ordinary read could repair the very copies that the visitor wants to see.
        var read = await registers.PeekAsync(visit);
        var copies = visit.IsAdmin ? await Inspection.TakeAsync(registers.Client, visit.Key, visit.Aborted) : null;
        var body = H($"""
            {(isPassing ? H($"<div data-passing>{notice}</div>") : notice)}
            {KeyLine(visit.Key.Text)}<div id="register" data-live>
            <div>{(read is null ? NotAgreed(visit) : await ValueAsync(visit, read))}</div>
            {(copies is null ? null : Copies(visit, copies))}</div>
            """);
        var next = Url("register", ("key", visit.Key), ("view", visit.Query("view")), ("after", read?.Current.ETag));
        return new Page(visit, "Register", body) { Section = "Registers", Refresh = (next, 500) };
    }

    public async Task<IResult> DownloadAsync(Visit visit) =>
        await registers.ReadWholeAsync(visit) is { Exists: true } state
            ? Results.Bytes(state.Payload, "application/octet-stream", "value.bin")
            : throw new InvalidOperationException("The register does not exist.");

    public async Task<IResult> RepairAsync(Visit visit)
    {
        registers.DemandRead(visit, visit.Key.Text);
        audit.BeganJob(visit.Caller, $"repair of {visit.Key}");
        var (configuration, copies) = await new CopyReader(registers.Client).ReadOneAsync(visit.Key, visit.Aborted);
        var current =
            copies.MayRepair ? await RegisterRepair.RunAsync(registers.Client, configuration, copies) : default;
        var result = !copies.MayRepair ? "No copy is certainly the newest one. 'caspaxos inspect' says what to do."
            : current == default ? "The repair found no quorum, or lost against a writer. Try again."
            : $"{current.Count} of {configuration.Slots} replicas now hold the current record.";
        return await ShowAsync(visit, Notice(result, isGood: current == configuration.All), isPassing: true);
    }

    private static Html NotAgreed(Visit visit) => H($"""
        <p class="notice bad">No quorum agrees on a value now. A change is in flight, or replicas are down or behind.
        {Link("A read", Url("operation", ("key", visit.Key)))} makes the replicas that answer agree.</p>
        """);

    private async Task<Html> ValueAsync(Visit visit, Outcome.Applied read)
    {
        var (key, state, mayWrite) = (("key", (object?)visit.Key), read.Current, registers.MayWrite(visit, visit.Key));
        var stored = LargeValues.Open(visit.Key, state);
        var fence = read.Fence is null ? null : Code(read.Fence);
        if (!stored.Exists)
        {
            return H($"""
                <p role="status">The register does not exist.</p>{(fence is null ? null : Facts(("Fence", fence)))}
                <p class="row">{(mayWrite ? Link("Create", Url("edit", key)) : null)}</p>
                """);
        }

        var isState =
            GrainsPage.PrefixesOf(storages).Any(one => visit.Key.Text.StartsWith(one, StringComparison.Ordinal));
        var value = stored.Manifest is { } parts ? await registers.ReadBeginningAsync(visit, parts) : state.Payload;
        var inParts = stored.Manifest is { Count: var count } ? $", in {count:N0} parts. Below is the beginning." : "";
        var edit = Root.IsRoot(state.Payload.Span) ? null : Link("Edit", Url("edit", key));
        var due = stored.Mark.IsSet || isState
            ? await (await DueTimes.ReadAsync(registers.Client, storages, visit.Aborted))
                .DescribeAsync(new(visit.Key, state.ETag) { Value = state.Payload }, visit.Aborted)
            : null;
        var views = ValueView.Of(value, isState ? visit.Key : null);
        if (RootImport.IsLog(state.Payload))
        {
            var entries = await logs.ShowAsync(client, visit.Key, state.Payload, EntriesMax, visit.Aborted);
            views.Insert(0, (LogView.TitleOf(visit.Key), entries));
        }

        var shown = views.FirstOrDefault(view => view.Name == visit.Query("view"), views[0]);
        var tabs = views.Select(view => Tab(view.Name, Url("register", key, ("view", view.Name)), view == shown));
        return H($"""
            {Facts(
                ("Version", state.ETag.Version),
                ("ETag", Code(state.ETag)),
                ("Size", $"{stored.Length:N0} bytes{inParts}"),
                ("Expires", due),
                ("Fence", fence))}
            <nav aria-label="Views of the value">{tabs}</nav>{shown.Content}
            <p class="row">{Link("Download", Url("download", key))}{Link("Trace a read", Url("operation", key))}
            {(mayWrite ? H($"{edit}{Link("Delete", Url("delete", key))}") : null)}</p>
            """);
    }

    private static Html Copies(Visit visit, Inspection found) => H($"""
        {Table("Copies", ["Replica", "State", "Promised ballot", "Accepted ballot", "Version", "Record"], found.Copies
            .Select(static object?[] (copy) =>
            [
                copy.Slot,
                Badge($"{copy.State}".ToLowerInvariant(), copy.State == CopyState.Current),
                Code(copy.Promised),
                Code(copy.Accepted),
                copy.Version,
                $"{copy.Bytes:N0} bytes",
            ])
            .Concat(found.Silent.Select(
                static object?[] (slot) => [slot, Badge("no answer", isGood: false), .. new object?[4]]))
            .OrderBy(static row => row[0]))}
        <div>{(found.AllAgree ? null
            : Form(visit, Url("repair", ("key", found.Key)), H($"<button>Repair</button>")))}</div>
        {Table("Recent operations", ["Version", "Operation id"], found.Operations.Take(OperationsMax)
            .Select(static object?[] (one) => [one.Version, Code(one.Id)]))}
        """);
}
