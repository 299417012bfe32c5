using Microsoft.AspNetCore.Http;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>The registers with a prefix, page by page.</summary>
internal sealed class BrowsePage(VisitorRegisters registers)
{
    public static Html Forms(Visit visit) => H($"""
        <div class="cards"><form action="registers" class="card">
        {SearchInput("Prefix", "prefix", PrefixIn(visit))}<button>Browse</button></form>
        <form action="register" class="card">
        {SearchInput("Exact key", "key", visit.Query("key"))}<button>Open</button></form></div>
        """);

    public async Task<IResult> ShowAsync(Visit visit)
    {
        var page = await registers.ListAsync(visit, PrefixIn(visit), visit.Query("after"));
        return new Page(visit, "Registers", H($"""
            {Forms(visit)}
            {Table("Keys", ["Key", "Version", "ETag"], page.Registers.Select(
                static object?[] (one) => [KeyLink(one.Key), one.ETag.Version, Code(one.ETag)]))}
            {Pager(visit, page)}
            """));
    }

    private static string PrefixIn(Visit visit) =>
        visit.Query("prefix") is [_, ..] wanted ? wanted : visit.FindReadable("");
}
