using CasPaxos.Logs;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Web.Pages;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static CasPaxos.Orleans.Web.Html;

namespace CasPaxos.Orleans.Web;

/// <summary>
/// Answers all requests to the console. Pages are read with GET. Every POST after sign-in needs an admin.
/// </summary>
internal sealed partial class ConsoleEndpoint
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

    /// <summary>The form that leads to a route. After a failure, the page has it again, with what was typed.</summary>
    private static readonly Dictionary<string, (string Tab, Func<Visit, Html> Show)> Forms = new()
    {
        ["POST change"] = ("cluster", ClusterPage.ChangeForm),
        ["GET registers"] = ("registers", BrowsePage.Forms),
        ["GET register"] = ("registers", BrowsePage.Forms),
        ["POST review"] = ("registers", EditPage.SentForm),
        ["POST save"] = ("registers", EditPage.SentForm),
        ["GET grains"] = ("grains", GrainsPage.SearchForm),
        ["GET history"] = ("grains", HistoryPage.Form),
        ["GET reminders"] = ("reminders", GrainsPage.SearchForm),
        ["GET coordination"] = ("coordination", CoordinationPage.FilterForm),
        ["POST move"] = ("streams", StreamsPage.MoveForm),
        ["GET operation"] = ("operation", OperationPage.Forms),
        ["POST operation"] = ("operation", OperationPage.Forms),
    };

    private readonly Dictionary<string, Func<Visit, Task<IResult>>> _routes;
    private readonly Navigation _navigation;
    private readonly ILogger _logger;
    private readonly SignIn _signIn;
    private readonly AuditLog _audit;

    public ConsoleEndpoint(IServiceProvider services)
    {
        (_signIn, _audit) = (Create<SignIn>(), services.GetRequiredService<AuditLog>());
        var registers = Create<VisitorRegisters>();
        var logs = Create<LogView>();
        _navigation = Create<Navigation>(registers);
        _logger = services.GetRequiredService<ILogger<ConsoleEndpoint>>();
        var (cluster, grains) = (Create<ClusterPage>(), Create<GrainsPage>(registers));
        var (register, operation) = (Create<DetailPage>(registers, logs), new OperationPage(registers));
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
            ["GET history"] = Create<HistoryPage>(registers, logs).ShowAsync,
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
        catch (Exception failure) when (!context.Response.HasStarted)
        {
            await ShowFailure(visit, failure).ExecuteAsync(context);
        }
    }

    private Page ShowFailure(Visit visit, Exception failure)
    {
        var (status, title) = Explain(failure);
        var message = Parts.Sentence(failure);
        if (status == StatusCodes.Status500InternalServerError)
        {
            // Nobody has worded this message for visitors, so it may name hosts and paths.
            LogFailed(failure, visit.Page);
            message = $"Event 2870 in the log of this silo has the details. {(visit.IsAdmin ? message : "")}";
        }

        if (failure is UnauthorizedAccessException && visit.Caller.Name is not null)
        {
            _audit.Refused(visit.Caller, "the console", visit.Address, failure.Message);
        }

        // A visit has no tabs until it is admitted, so a form from another site is never shown.
        var form = Forms.GetValueOrDefault(visit.Route);
        var tab = visit.IsPost && !visit.IsAdmin ? null : visit.Tabs.FirstOrDefault(one => one.Page == form.Tab);
        var notice = Parts.Notice(message, isGood: false);
        var body = H($"{notice}{(tab is null ? null : form.Show(visit))}");
        return new(visit, title, body, status) { Section = tab?.Section ?? "" };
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

        visit.Tabs = _navigation.ListTabs(visit);
        if (visit.IsPost)
        {
            visit.Caller.Demand(AccessRights.Admin);
        }

        return _routes.TryGetValue(visit.Route, out var show) ? await show(visit)
            : new Page(visit, "No such page", H($"<p>Choose a page above.</p>"), StatusCodes.Status404NotFound);
    }

    private static (int Status, string Title) Explain(Exception failure) => failure switch
    {
        UnauthorizedAccessException => (StatusCodes.Status403Forbidden, "Not allowed"),
        ArgumentException or FormatException or InvalidDataException
            or AdminException { Failure: AdminFailure.InvalidInput or AdminFailure.NotFound } =>
            (StatusCodes.Status400BadRequest, "Invalid input"),
        InvalidOperationException or MemberRefusedException or AdminException { Failure: AdminFailure.Refused } =>
            (StatusCodes.Status409Conflict, "Refused"),
        RegisterException or AcceptorUnavailableException or OrleansException or LogException or AdminException
            or TimeoutException or OperationCanceledException =>
            (StatusCodes.Status503ServiceUnavailable, "No answer from the cluster"),
        _ => (StatusCodes.Status500InternalServerError, "The page has failed"),
    };

    [LoggerMessage(2870, LogLevel.Error, "The page '{Page}' of the console has failed.")]
    private partial void LogFailed(Exception failure, string page);
}
