using System.Net;
using CasPaxos.Logs;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>The part of the page of grains for those that live in logs: with events, or with durable state.</summary>
internal sealed class JournaledGrains(VisitorRegisters visitor, IRegisterClient registers, string serviceId)
{
    private static readonly LogOptions Patience = new() { Timeout = TimeSpan.FromSeconds(5) };

    public async Task<Html> ShowAsync(Visit visit)
    {
        var kinds = new List<Kind>
        {
            new("event-sourced grains", "events", $"orleans/events/{WebUtility.UrlEncode(serviceId)}/", true),
        };
        var journals = $"orleans/journals/{Uri.EscapeDataString(serviceId)}/";
        if (MayList(journals))
        {
            var (storages, _) = await visitor.ListFoldersAsync(visit, LogKeys.Prefix + journals, after: "");
            kinds.AddRange(storages.Select(storage => new Kind(
                $"durable grains in {Uri.UnescapeDataString(storage[..^1])}", "journals", journals + storage, false)));
        }

        await using var logs = new LogClient(registers, Patience);
        var parts = new List<Html?>();
        try
        {
            foreach (var kind in kinds.Where(kind => MayList(kind.Prefix)))
            {
                parts.Add(
                    await (visit.Query("type") is "" ? ListTypesAsync(visit, kind) : ListAsync(visit, kind, logs)));
            }
        }
        catch (LogException failure)
        {
            throw new OrleansException(failure.Message, failure);
        }

        return H($"{parts}");

        bool MayList(string prefix) => visit.Caller.May(AccessRights.Read, LogKeys.Prefix + prefix)
            && visitor.MayRead(visit, LogKeys.Prefix + prefix);
    }

    private static async Task<Html?> ListAsync(Visit visit, Kind kind, LogClient logs)
    {
        var (id, found) = (visit.Query("id"), new List<LogState>());
        var after = visit.Query(kind.Parameter) is [_, ..] key ? key : null;
        foreach (var prefix in GrainScope.SpellType(visit.Query("type")).Distinct()
            .Select(type => $"{kind.Prefix}{kind.Escape(type)}/"))
        {
            if (id is "")
            {
                found.AddRange(await logs.ListAsync(prefix, after, visit.Aborted).Take(VisitorRegisters.PageSize + 1)
                    .ToListAsync(visit.Aborted));
                continue;
            }

            var states = await Task.WhenAll(GrainScope.SpellId(id).Distinct()
                .Select(one => logs.GetLog(prefix + kind.Escape(one)).GetStateAsync(cancellationToken: visit.Aborted)));
            found.AddRange(states.OfType<LogState>());
        }

        var rows =
            from log in found.Take(VisitorRegisters.PageSize)
            let parts = Array.ConvertAll(log.Name[kind.Prefix.Length..].Split('/', 2), kind.Unescape)
            select new object?[]
            {
                parts[0], KeyLink(LogKeys.Of(log.Name), parts[1]), log.Next, log.First, log.Bytes, log.SnapshotIndex,
                log.LastAppend is { } time ? $"{time:u}" : null,
            };
        var next = found.Count > VisitorRegisters.PageSize ? found[VisitorRegisters.PageSize - 1].Name : null;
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
            .Where(folder => folder is not "#" && (kind.IsEscaped || folder != OrleansInternals.Jobs.JournalPrefix))
            .Select(folder => kind.Unescape(folder[..^1]))
            .Select(static object?[] (type) => [Link(type, Url("grains", ("type", type)))]).ToList();
        return rows.Count == 0 && next is null && visit.Query(kind.Parameter) is "" ? null
            : H($"{Table($"Types of {kind.Title}", ["Grain type"], rows)}{Pager(visit, next, kind.Parameter)}");
    }

    /// <summary>Logs whose names are a prefix, a grain's type, a slash and its key.</summary>
    /// <param name="Title">Names them in headings.</param>
    /// <param name="Parameter">The query parameter for the next page.</param>
    /// <param name="Prefix">Begins the names of the logs.</param>
    /// <param name="IsEscaped">True if type and key are escaped as in a URL.</param>
    private sealed record Kind(string Title, string Parameter, string Prefix, bool IsEscaped)
    {
        public string Escape(string part) => IsEscaped ? WebUtility.UrlEncode(part) : part;

        public string Unescape(string part) => IsEscaped ? WebUtility.UrlDecode(part) : part;
    }
}
