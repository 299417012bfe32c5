using CasPaxos.Orleans.Access;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using Microsoft.AspNetCore.Http.Features;

namespace CasPaxos.Silo;

/// <summary>Identifies callers by the rules in <c>CasPaxos:Access</c>, and rejects unknown ones.</summary>
internal sealed class HttpAccess(AccessControl access, AuditLog audit)
{
    private const string Scheme = "Bearer ";

    /// <summary>True if everybody who reaches the port may use the registers.</summary>
    public bool AdmitsAll => access.IsOpen;

    /// <summary>Returns the caller, who may be unknown.</summary>
    /// <param name="context">The request.</param>
    /// <param name="count">
    /// False for a request that unknown callers may send too: it then does not count as a failed attempt.
    /// </param>
    public Caller Identify(HttpContext context, bool count = true)
    {
        // Another scheme counts as no token. Two headers count as a wrong token.
        var token = context.Request.Headers.Authorization is [{ } header]
            && header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
                ? header[Scheme.Length..].Trim()
                : FindCookie(context);
        var connection = context.Connection;
        var remote = (object?)connection.RemoteIpAddress ?? "an unknown address";
        return access.Identify(token, connection.ClientCertificate, remote, count);
    }

    /// <summary>Returns the caller of a request that was admitted.</summary>
    public static Caller CallerOf(HttpContext context) => context.Features.GetRequiredFeature<Caller>();

    /// <summary>Executes requests of callers with the right Admin, and translates failures.</summary>
    public RequestDelegate ForAdmins(Func<HttpContext, Task> handle) => context => AdmitAsync(
        context,
        context.Request.Path,
        async () =>
        {
            try
            {
                CallerOf(context).Demand(Orleans.AccessRights.Admin);
                await handle(context);
            }
            catch (UnauthorizedAccessException forbidden)
            {
                await Answers.ForbiddenAsync(context, forbidden.Message);
            }
            catch (BadRequestException wrong)
            {
                await Answers.BadRequestAsync(context, wrong.Message, wrong.Status);
            }
            catch (Exception failure)
                when (failure is RegisterException or AcceptorUnavailableException && !context.Response.HasStarted)
            {
                // After the start of a response, the server logs the failure, and breaks the connection.
                await Answers.UnavailableAsync(context, failure.Message);
            }
        });

    /// <summary>Passes a request for registers on with its caller, or rejects it.</summary>
    public async Task AdmitAsync(HttpContext context, string target, Func<Task> handle)
    {
        var caller = Identify(context);
        if (caller.Problem is { } problem)
        {
            await (caller.MustWait
                ? Answers.TooManyAsync(context, problem)
                : Answers.UnauthorizedAsync(context));
            return;
        }

        context.Features.Set(caller);
        await handle();
        if (!access.IsOpen && context.Response.StatusCode == StatusCodes.Status403Forbidden)
        {
            audit.Refused(caller, context.Request.Method, target, "status 403");
        }
    }

    /// <summary>
    /// A page of another site can make a browser send cookies. So one counts only for a watch, which changes nothing,
    /// and which that page cannot read.
    /// </summary>
    private static string? FindCookie(HttpContext context) => CoordinationApi.IsWatch(context.Request)
        && RegisterPath.TryParse(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget, out _)
            ? context.Request.Cookies[EventStream.TokenCookie]
            : null;
}
