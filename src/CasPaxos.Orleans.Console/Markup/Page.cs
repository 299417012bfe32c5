using Microsoft.AspNetCore.Http;
using static CasPaxos.Orleans.Web.Html;

namespace CasPaxos.Orleans.Web;

/// <summary>The frame around every page.</summary>
internal sealed record Page(Visit Visit, string Title, Html Body, int Status = StatusCodes.Status200OK) : IResult
{
    /// <summary>The entry of the navigation to which the page belongs.</summary>
    public string Section { get; init; } = Title;

    /// <summary>
    /// The address from which the script updates the elements marked <c>data-live</c>, and its pause between two
    /// updates. Null for a page that stays as it is.
    /// </summary>
    public (string Address, int Milliseconds)? Refresh { get; init; }

    public Task ExecuteAsync(HttpContext httpContext)
    {
        var links = Visit.Tabs.DistinctBy(static tab => tab.Section)
            .Select(tab => Parts.Tab(tab.Section, tab.Page, tab.Section == Section));
        var user = Visit.Proof is null ? null : Parts.Form(Visit, "sign-out", H($"""
            <span>{Visit.Caller.Name}{(Visit.IsAdmin ? "" : " (read-only)")}</span>
            <button class="plain">Sign out</button>
            """));
        var live = Refresh is not var (address, pause) ? null : H($"""
            <label class="check"><input type="checkbox" id="live" data-next="{address}" data-pause="{pause}" checked>
            Follow live</label>
            """);
        var page = H($"""
            <!doctype html><html lang="en"><head><meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1"><title>{Title} · CasPaxos</title>
            <link rel="icon" href="icon.svg"><link rel="stylesheet" href="console.css">
            <script type="module" src="console.js"></script></head><body>
            <header><a class="skip" href="#main">Skip to the content</a>
            <strong><img src="icon.svg" alt="">CasPaxos</strong>
            <nav aria-label="Pages">{links}</nav>{user}</header>
            <main id="main" tabindex="-1"><div class="title"><h1>{Title}</h1>{live}</div>
            <p id="offline" class="notice bad" role="alert"></p>{Body}</main></body></html>
            """);
        return Results.Content($"{page}", "text/html; charset=utf-8", statusCode: Status).ExecuteAsync(httpContext);
    }
}
