using System.Net;
using CasPaxos.Orleans;
using Microsoft.EntityFrameworkCore;

namespace Bank;

/// <summary>Searches and sums all accounts, without activating any of them.</summary>
internal static class SearchPage
{
    private const int RowsMax = 50;

    public static async Task<IResult> ShowAsync(IGrainView<BankDb> view, string? owner, CancellationToken aborted)
    {
        // A customer who has just paid in expects to see it. Other pages can leave this line out.
        var failed = await view.CatchUpAsync(aborted);
        await using var db = await view.OpenAsync(aborted);

        var text = owner?.Trim() ?? "";
        var accounts = db.Bookings.Where(row => row.Owner.Contains(text)).GroupBy(row => row.Owner)
            .Select(rows => new { Owner = rows.Key, Bookings = rows.Count(), Balance = rows.Sum(row => row.Amount) });
        var (count, sum) = (await accounts.CountAsync(aborted), await accounts.SumAsync(one => one.Balance, aborted));
        var largest = await accounts.OrderByDescending(one => one.Balance).Take(RowsMax).ToListAsync(aborted);

        var lines = largest.Select(one =>
            $"<tr><th scope=row>{WebUtility.HtmlEncode(one.Owner)}<td>{one.Bookings:N0}<td>{one.Balance:N0}");
        var page = $$"""
            <!doctype html>
            <html lang="en">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <title>Accounts</title>
            <style>
              :root { color-scheme: light dark; font: 1rem/1.5 system-ui }
              main { max-width: 40rem; margin: 2rem auto }
              table { width: 100%; border-collapse: collapse }
              th, td { padding: .3rem 0; border-bottom: 1px solid #8886; text-align: right; overflow-wrap: anywhere }
              th:first-child, caption { text-align: left }
            </style>
            <main>
              <h1>Accounts</h1>
              <form role="search">
                <label>Owner <input type="search" name="owner" value="{{WebUtility.HtmlEncode(text)}}"></label>
                <button>Search</button>
              </form>
              <p role="status">Accounts: {{count:N0}}. Total balance: {{sum:N0}}.
                {{(failed > 0 ? $"Accounts that could not be read: {failed:N0}." : "")}}</p>
              <table>
                <caption>The largest balances</caption>
                <thead><tr><th>Owner<th>Bookings<th>Balance</thead>
                <tbody>{{string.Concat(lines)}}</tbody>
              </table>
            </main>
            """;
        return Results.Content(page, "text/html; charset=utf-8");
    }
}
