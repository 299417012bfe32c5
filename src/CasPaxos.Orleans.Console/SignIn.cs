using System.Net;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using static CasPaxos.Orleans.Web.Html;

namespace CasPaxos.Orleans.Web;

/// <summary>
/// Identifies visitors. The cookie holds only a random id. The token stays in this process, and is checked for each
/// request, so a revoked token stops working at once.
/// </summary>
internal sealed class SignIn(AccessControl access, IHostEnvironment environment, IOptions<ConnectionGuardOptions> guard)
{
    private const int SignInsPerTokenMax = 100;
    private const int FormBytesMax = 8 * 1024;

    private const string Ended =
        "Your sign-in has ended, so nothing was saved or changed. Sign in, and make the change again.";

    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(12);

    private readonly Lock _gate = new();
    private readonly List<Ticket> _tickets = [];

    /// <summary>Sets the caller of a visit, and reads its form.</summary>
    /// <returns>The answer to the request; null if it may go on to its page.</returns>
    /// <exception cref="UnauthorizedAccessException">The request may come from another site.</exception>
    public async Task<IResult?> AdmitAsync(Visit visit)
    {
        RefuseStrangers(visit);
        if (access.IsOpen)
        {
            visit.Caller = Identify(visit, token: null);
            return null;
        }

        if (visit is { IsPost: true, Page: "sign-in" })
        {
            return await SignInAsync(visit);
        }

        var ticket = Find(visit.Context.Request.Cookies[CookieOf(visit)] ?? "");
        if (ticket is null || Identify(visit, ticket.Token, count: false) is not { Problem: null } caller)
        {
            // The form is not kept, because a stranger could have sent it.
            return !visit.IsPost ? Form(visit, visit.Address, problem: null)
                : Form(visit, FindReturn(visit), visit.Page is "sign-out" ? null : Ended);
        }

        (visit.Caller, visit.Proof) = (caller, ticket.Proof);
        await visit.ReadFormAsync(visit.IsAdmin ? int.MaxValue : FormBytesMax);
        if (visit.IsPost && !AreEqual(visit.Field(Visit.ProofField), ticket.Proof))
        {
            throw new UnauthorizedAccessException(
                "The form does not belong to this sign-in, so nothing was saved or changed. Load its page again.");
        }

        return visit is { IsPost: true, Page: "sign-out" } ? SignOut(visit, ticket) : null;
    }

    /// <summary>Returns the page that shows what a refused form was about.</summary>
    private static string FindReturn(Visit visit) =>
        visit.Query("key") is [_, ..] key ? Parts.Url("register", ("key", key)) : "cluster";

    /// <summary>Cookies ignore ports, and several silos may share a machine.</summary>
    private static string CookieOf(Visit visit) => $"caspaxos-console-{visit.Context.Request.Host.Port}";

    private static CookieOptions OptionsOf(Visit visit) => new()
    {
        HttpOnly = true,
        SameSite = SameSiteMode.Strict,
        IsEssential = true,
        Path = $"{visit.Root}/",

        // Behind a proxy that ends TLS, only the origin shows it.
        Secure = visit.Context.Request.IsHttps
            || $"{visit.Context.Request.Headers.Origin}".StartsWith("https:", StringComparison.Ordinal),
    };

    private static bool AreEqual(string given, string secret) =>
        CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(given), Encoding.UTF8.GetBytes(secret));

    private static Page Form(Visit visit, string next, string? problem) => new(
        visit,
        "Sign in",
        H($"""
            {Parts.Notice(problem, isGood: false)}
            <form method="post" action="{Parts.Url("sign-in", ("next", next))}" class="card">
            <label>Token <input type="password" name="token" autocomplete="current-password" required autofocus></label>
            <button>Sign in</button></form>
            <p class="hint">Use a token of the rules in <code>CasPaxos:Access</code>. For a local cluster,
            <code>caspaxos context --token</code> prints it.</p>
            """),
        StatusCodes.Status401Unauthorized);

    private void RefuseStrangers(Visit visit)
    {
        var (request, remote) = (visit.Context.Request, visit.Context.Connection.RemoteIpAddress);
        var isOwnPage = request.Headers["Sec-Fetch-Site"] is [var site] ? site == "same-origin"
            : request.Headers.Origin is not [var origin]
                || origin!.EndsWith($"://{request.Host}", StringComparison.Ordinal);
        if (visit.IsPost && !isOwnPage)
        {
            throw new UnauthorizedAccessException("Pages of another site may not send forms to the console.");
        }

        // Any other host name could belong to an attacker's page. A forwarded request comes from another machine.
        var isLocal = remote is not null && IPAddress.IsLoopback(remote)
            && Uri.TryCreate($"http://{request.Host}", UriKind.Absolute, out var host) && host.IsLoopback
            && !request.Headers.Keys.Any(static name => name.Contains("forwarded", StringComparison.OrdinalIgnoreCase));

        // A proxy on this machine can look local. The host that has only registers offers them over HTTP anyway.
        if (access.IsOpen && !(isLocal && (environment.IsDevelopment() || guard.Value.OnlyRegisters)))
        {
            throw new UnauthorizedAccessException(
                "Without access rules, the console serves only this machine, and an application only in the " +
                "environment Development. Add a rule to CasPaxos:Access.");
        }
    }

    private async Task<IResult> SignInAsync(Visit visit)
    {
        await visit.ReadFormAsync(FormBytesMax);
        var (token, next) = (visit.Field("token").Trim(), visit.Query("next"));
        if (Identify(visit, token) is { Problem: { } problem } refused)
        {
            var form = Form(visit, next, problem);
            return refused.MustWait ? form with { Status = StatusCodes.Status429TooManyRequests } : form;
        }

        var ticket = new Ticket(token, TimeProvider.System.GetTimestamp());
        lock (_gate)
        {
            _tickets.Add(ticket);
            _tickets.FindAll(other => other.Token == token).SkipLast(SignInsPerTokenMax).ToList()
                .ForEach(oldest => _tickets.Remove(oldest));
        }

        visit.Context.Response.Cookies.Append(CookieOf(visit), ticket.Id, OptionsOf(visit));
        var isPage =
            next.Split('?')[0].All(char.IsAsciiLetter) && next.All(static letter => letter is > ' ' and <= '~');
        return Results.Redirect($"{visit.Root}/{(isPage ? next : "")}");
    }

    private IResult SignOut(Visit visit, Ticket ticket)
    {
        lock (_gate)
        {
            _tickets.Remove(ticket);
        }

        visit.Context.Response.Cookies.Delete(CookieOf(visit), OptionsOf(visit));
        return Results.Redirect($"{visit.Root}/");
    }

    private Ticket? Find(string id)
    {
        lock (_gate)
        {
            _tickets.RemoveAll(static ticket => TimeProvider.System.GetElapsedTime(ticket.Since) > Lifetime);
            return _tickets.Find(ticket => AreEqual(id, ticket.Id));
        }
    }

    private Caller Identify(Visit visit, string? token, bool count = true) =>
        access.Identify(token, certificate: null, visit.Caller.Remote, count);

    private sealed record Ticket(string Token, long Since)
    {
        public string Id { get; } = RandomNumberGenerator.GetHexString(64);

        public string Proof { get; } = RandomNumberGenerator.GetHexString(64);
    }
}
