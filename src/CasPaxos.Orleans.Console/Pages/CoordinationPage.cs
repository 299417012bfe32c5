using CasPaxos.Coordination;
using CasPaxos.Coordination.Sessions;
using CasPaxos.Locks;
using CasPaxos.Registers;
using Microsoft.AspNetCore.Http;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>Locks with their waiters, elections, and the sessions and leases that keep them alive.</summary>
internal sealed class CoordinationPage(VisitorRegisters registers)
{
    private const int NamesMax = 8;

    public static Html FilterForm(Visit visit) => H($"""
        <form action="coordination" class="card">
        {SearchInput("Name begins with", "name", PrefixIn(visit)[CoordinationKeys.Locks.Length..])}
        <button>Filter</button></form>
        """);

    public async Task<IResult> ShowAsync(Visit visit)
    {
        var locks = await registers.ListAsync(visit, PrefixIn(visit), visit.Query("after"), withValues: true);
        var sessions = visit.FindReadable(CoordinationKeys.Sessions) is var own && registers.MayRead(visit, own)
            ? await registers.ListAsync(visit, own, visit.Query("session"), withValues: true)
            : null;
        var body = H($"""
            {FilterForm(visit)}
            <div id="locks" data-live>{Table(
                "Locks and elections",
                ["Name", "Kind", "Holders", "Token or term", "Waiters, in order"],
                locks.Registers.Select(DescribeLock))}{Pager(visit, locks)}</div>
            <div id="sessions" data-live>{(sessions is null ? null : Sessions(visit, sessions))}</div>
            """);
        return new Page(visit, "Coordination", body) { Refresh = (visit.Address, 2000) };
    }

    private static string PrefixIn(Visit visit) => visit.FindReadable(CoordinationKeys.Locks + visit.Query("name"));

    private static object?[] DescribeLock(ListedRegister stored)
    {
        var entries = LockQueue.TryRead(new Snapshot(stored.ETag, stored.Value)) ?? [];
        var kind = entries switch
        {
            [{ HoldersMax: 1, Value: not null }, ..] => "election",
            [{ HoldersMax: 1 }, ..] => "exclusive",
            [{ HoldersMax: LockQueue.EntriesMax }, ..] => "shared",
            [var first, ..] => $"semaphore of {first.HoldersMax}",
            _ => "unknown format",
        };
        return
        [
            KeyLink(stored.Key, stored.Key.Text[CoordinationKeys.Locks.Length..]),
            kind,
            Names([.. entries.Where(static entry => entry.GrantedAt is not null)]),
            entries is [{ HoldersMax: 1 } holder, ..] ? holder.GrantedAt : null,
            Names([.. entries.Where(static entry => entry.GrantedAt is null)]),
        ];
    }

    private static string? Names(LockEntry[] entries) => entries is [] ? null
        : string.Join(", ", entries.Take(NamesMax).Select(
            static entry => entry.Value is null ? Name(entry.Owner) : $"{Name(entry.Value)} ({Name(entry.Owner)})"))
            + (entries.Length > NamesMax ? $" and {entries.Length - NamesMax} more" : "");

    private static Html Sessions(Visit visit, RegisterPage page) => H($"""
        {Table(
            "Sessions and leases",
            ["Id", "Owner", "Duration", "Heartbeat", "Lease of"],
            from one in page.Registers
            let record = SessionRecord.TryRead(new Snapshot(one.ETag, one.Value))
            let id = KeyLink(one.Key, one.Key.Text[CoordinationKeys.Sessions.Length..])
            select new object?[] { id, Name(record?.Owner), record?.Duration, one.ETag.Version, Name(record?.Lock) })}
        {Pager(visit, page, "session")}
        """);
}
