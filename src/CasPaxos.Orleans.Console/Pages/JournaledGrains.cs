using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>The part of the page of grains for those that live in logs: with events, or with durable state.</summary>
internal sealed class JournaledGrains(VisitorRegisters visitor, IRegisterClient registers, string serviceId)
{
    public async Task<Html> ShowAsync(Visit visit, GrainSearch? search)
    {
        var kinds = new List<Kind>
        {
            new("event-sourced grains", "events", GrainLogNames.EventsPrefixOf(serviceId), true),
        };
        var journals = GrainLogNames.JournalsPrefixOf(serviceId);
        if (MayList(journals))
        {
            var (storages, _) =
                await visitor.ListFoldersAsync(visit, StoredKinds.Journals.PrefixOf(serviceId), after: "");
            kinds.AddRange(storages.Select(storage => new Kind(
                $"durable grains in {Uri.UnescapeDataString(storage[..^1])}", "journals", journals + storage, false)));
        }

        await using var logs = new LogClient(registers, LogView.Patience);
        var parts = new List<Html?>();
        foreach (var kind in kinds.Where(kind => MayList(kind.Prefix)))
        {
            parts.Add(await (search is null ? ListTypesAsync(visit, kind) : ListAsync(visit, kind, logs, search)));
        }

        return H($"{parts}");

        bool MayList(string prefix) => visit.Caller.May(AccessRights.Read, LogKeys.Prefix + prefix)
            && visitor.MayRead(visit, LogKeys.Prefix + prefix);
    }

    private static async Task<Html?> ListAsync(Visit visit, Kind kind, LogClient logs, GrainSearch search)
    {
        var found = new List<(SelectedGrain Grain, LogState Log)>();
        var after = visit.Query(kind.Parameter) is [_, ..] key ? key : null;

        // Pages need whole types in the order of their names. Single grains keep the order of the search.
        foreach (var grain in search.Grains.DistinctBy(kind.NameOf)
            .OrderBy(grain => grain.Key is null ? kind.NameOf(grain) : "", StringComparer.Ordinal))
        {
            var name = kind.NameOf(grain);
            if (grain.Key is null)
            {
                found.AddRange(await logs.ListAsync(name, after, visit.Aborted).Take(VisitorRegisters.PageSize + 1)
                    .Select(log => (grain, log)).ToListAsync(visit.Aborted));
            }
            else if (await logs.GetLog(name).GetStateAsync(cancellationToken: visit.Aborted) is { } log)
            {
                found.Add((grain, log));
            }
        }

        var rows =
            from one in found.Take(VisitorRegisters.PageSize)
            let log = one.Log
            let id = one.Grain.Key?.ToString() ?? kind.Unescape(log.Name[kind.NameOf(one.Grain).Length..])
            select new object?[]
            {
                Name($"{one.Grain.Type}"), KeyLink(LogKeys.Of(log.Name), search.Describe(one.Grain.Type, id)),
                log.Next, log.First, log.Bytes, log.SnapshotIndex,
                log.LastAppend is { } time ? $"{time:u}" : null,
            };
        var next = found.Count > VisitorRegisters.PageSize ? found[VisitorRegisters.PageSize - 1].Log.Name : null;
        string[] columns = ["Type", "Id", "Entries", "Of them deleted", "Bytes", "Snapshot at", "Last write"];
        return found.Count == 0 && after is null ? null : H($"""
            {Table($"Logs of {kind.Title}", columns, rows)}
            {Pager(visit, next, kind.Parameter)}
            """);
    }

    private async Task<Html?> ListTypesAsync(Visit visit, Kind kind)
    {
        var (folders, next) =
            await visitor.ListFoldersAsync(visit, LogKeys.Prefix + kind.Prefix, visit.Query(kind.Parameter));
        var rows = folders
            .Where(folder => folder is not "#" && (kind.IsEvents || folder != OrleansInternals.Jobs.JournalPrefix))
            .Select(folder => kind.Unescape(folder[..^1]))
            .Select(static object?[] (type) => [Link(Name(type), Url("grains", ("type", type)))]).ToList();
        return rows.Count == 0 && next is null && visit.Query(kind.Parameter) is "" ? null
            : H($"{Table($"Types of {kind.Title}", ["Grain type"], rows)}{Pager(visit, next, kind.Parameter)}");
    }

    /// <summary>Logs whose names are a prefix, a grain's type, a slash and its key.</summary>
    /// <param name="Title">Names them in headings.</param>
    /// <param name="Parameter">The query parameter for the next page.</param>
    /// <param name="Prefix">Begins the names of the logs.</param>
    /// <param name="IsEvents">True for events, and false for journals.</param>
    private sealed record Kind(string Title, string Parameter, string Prefix, bool IsEvents)
    {
        /// <summary>Returns the name of a grain's log, or the prefix of those of a type.</summary>
        public string NameOf(SelectedGrain grain) =>
            IsEvents ? GrainLogNames.EventsOf(grain.Service, grain.Id) : $"{Prefix}{grain.Type}/{grain.Key}";

        public string Unescape(string part) => IsEvents ? StoredKinds.Events.Unescape(part) : part;
    }
}
