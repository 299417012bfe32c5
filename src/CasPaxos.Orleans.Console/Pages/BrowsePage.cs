using Microsoft.AspNetCore.Http;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>The registers with a prefix, page by page.</summary>
internal sealed class BrowsePage(VisitorRegisters registers)
{
    public async Task<IResult> ShowAsync(Visit visit)
    {
        var prefix = visit.Query("prefix") is [_, ..] wanted ? wanted : visit.FindReadable("");
        var page = await registers.ListAsync(visit, prefix, visit.Query("after"));
        return new Page(visit, "Registers", H($"""
            <div class="cards">
            <form action="registers" class="card">{Input("Prefix", "prefix", prefix)}<button>Browse</button></form>
            <form action="register" class="card">{Input("Exact key", "key")}<button>Open</button></form></div>
            {Table("Keys", ["Key", "Version", "ETag"], page.Registers.Select(
                static object?[] (one) => [KeyLink(one.Key), one.ETag.Version, Code(one.ETag)]))}
            {Pager(visit, page)}
            """));
    }
}
