using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Web.Pages;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using static CasPaxos.Orleans.Web.Html;

namespace CasPaxos.Orleans.Web;

/// <summary>
/// Answers all requests to the console. Pages are read with GET. Every POST after sign-in needs an admin.
/// </summary>
internal sealed class ConsoleEndpoint
{
    private const string Policy =
        "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; " +
        "form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

    private static readonly Dictionary<string, string> Assets = new()
    {
        ["console.css"] = "text/css; charset=utf-8",
        ["console.js"] = "text/javascript; charset=utf-8",
        ["icon.svg"] = "image/svg+xml",
    };

    private readonly Dictionary<string, Func<Visit, Task<IResult>>> _routes;
    private readonly SignIn _signIn;
    private readonly AuditLog _audit;

    public ConsoleEndpoint(IServiceProvider services)
    {
        (_signIn, _audit) = (Create<SignIn>(), services.GetRequiredService<AuditLog>());
        var registers = Create<VisitorRegisters>();
        var (cluster, grains) = (Create<ClusterPage>(), Create<GrainsPage>(registers));
        var (register, operation) = (Create<DetailPage>(registers), new OperationPage(registers));
        var edit = new EditPage(registers, register);
        var streams = Create<StreamsPage>(registers);
        _routes = new()
        {
            ["GET cluster"] = cluster.ShowAsync,
            ["POST change"] = cluster.ChangeAsync,
            ["POST abort"] = cluster.AbortAsync,
            ["GET registers"] = new BrowsePage(registers).ShowAsync,
            ["GET register"] = register.ShowAsync,
            ["GET download"] = register.DownloadAsync,
            ["POST repair"] = register.RepairAsync,
            ["GET edit"] = edit.ShowAsync,
            ["POST edit"] = edit.ResumeAsync,
            ["POST review"] = edit.ReviewAsync,
            ["POST save"] = edit.SaveAsync,
            ["GET delete"] = edit.ConfirmDeleteAsync,
            ["POST delete"] = edit.DeleteAsync,
            ["GET grains"] = grains.ShowStatesAsync,
            ["GET history"] = Create<HistoryPage>(registers).ShowAsync,
            ["GET reminders"] = grains.ShowRemindersAsync,
            ["GET membership"] = grains.ShowMembershipAsync,
            ["GET coordination"] = new CoordinationPage(registers).ShowAsync,
            ["GET streams"] = streams.ShowAsync,
            ["GET consumer"] = streams.ShowConsumerAsync,
            ["POST skip"] = streams.SkipAsync,
            ["POST move"] = streams.MoveAsync,
            ["POST resend"] = streams.ResendAsync,
            ["GET operation"] = operation.ReadAsync,
            ["POST operation"] = operation.ConfirmPutAsync,
            ["POST put"] = operation.PutAsync,
        };

        T Create<T>(params object[] parts) => ActivatorUtilities.CreateInstance<T>(services, parts);
    }

    public async Task HandleAsync(HttpContext context)
    {
        var (visit, headers) = (new Visit(context), context.Response.Headers);
        (headers.ContentSecurityPolicy, headers.XContentTypeOptions) = (Policy, "nosniff");
        (headers.CacheControl, headers["Referrer-Policy"]) = ("no-store", "same-origin");
        try
        {
            await (await AnswerAsync(visit)).ExecuteAsync(context);
        }
        catch (OperationCanceledException) when (visit.Aborted.IsCancellationRequested)
        {
            // The visitor has left the page.
        }
        catch (Exception failure) when (!context.Response.HasStarted && Explain(failure) is var (status, title))
        {
            if (failure is UnauthorizedAccessException && visit.Caller.Name is not null)
            {
                _audit.Refused(
                    visit.Caller, "the console", $"{visit.Page}{context.Request.QueryString}", failure.Message);
            }

            var notice = Parts.Notice(Parts.Sentence(failure), isGood: false)!;
            await new Page(visit, title, notice, status).ExecuteAsync(context);
        }
    }

    private async Task<IResult> AnswerAsync(Visit visit)
    {
        var (request, assembly) = (visit.Context.Request, typeof(ConsoleEndpoint).Assembly);
        if (visit.Page is "" || request.Path.Value!.EndsWith('/'))
        {
            return Results.Redirect($"{visit.Root}/cluster"); // All links are relative to this address.
        }

        if (Assets.TryGetValue(visit.Page, out var type))
        {
            visit.Context.Response.Headers.CacheControl = "no-cache";
            var build =
                new Microsoft.Net.Http.Headers.EntityTagHeaderValue($"\"{assembly.ManifestModule.ModuleVersionId}\"");
            return Results.Stream(assembly.GetManifestResourceStream(visit.Page)!, type, entityTag: build);
        }

        if (UrlEscapes.FindProblem(request.QueryString.Value, "query") is { } problem)
        {
            throw new FormatException(problem);
        }

        if (await _signIn.AdmitAsync(visit) is { } answer)
        {
            return answer;
        }

        if (visit.IsPost)
        {
            visit.Caller.Demand(AccessRights.Admin);
        }

        return _routes.TryGetValue($"{request.Method} {visit.Page}", out var show) ? await show(visit)
            : new Page(visit, "No such page", H($"<p>Choose a page above.</p>"), StatusCodes.Status404NotFound);
    }

    private static (int Status, string Title)? Explain(Exception failure) => failure switch
    {
        UnauthorizedAccessException => (StatusCodes.Status403Forbidden, "Not allowed"),
        ArgumentException or FormatException or InvalidDataException =>
            (StatusCodes.Status400BadRequest, "Invalid input"),
        InvalidOperationException or MemberRefusedException => (StatusCodes.Status409Conflict, "Refused"),
        RegisterException or AcceptorUnavailableException or OrleansException =>
            (StatusCodes.Status503ServiceUnavailable, "No answer from the cluster"),
        _ => null,
    };
}
