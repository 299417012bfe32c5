using System.Net;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Health;
using Microsoft.AspNetCore.HostFiltering;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace CasPaxos.Silo;

/// <summary>Maps the HTTP API and the health checks.</summary>
internal static class Endpoints
{
    private static readonly string[] GetOrHead = [HttpMethods.Get, HttpMethods.Head];

    public static void Map(WebApplication application)
    {
        var access = application.Services.GetRequiredService<HttpAccess>();
        var api = application.Services.GetRequiredService<RegisterApi>();
        var coordination = application.Services.GetRequiredService<CoordinationApi>();

        var hosts = application.Services.GetRequiredService<IOptions<HostFilteringOptions>>().Value.AllowedHosts;
        var anyHost = hosts is null || hosts.Contains("*");
        application.Use((context, next) =>
        {
            // Each response is valid only at its moment. Otherwise a cache could store a 404, and return it after a
            // write.
            context.Response.Headers.CacheControl = "no-cache";
            return next(context);
        });
        application.Use((context, next) => FindStranger(context.Request, anyHost && access.AdmitsAll) is { } problem
            ? Answers.ForbiddenAsync(context, problem)
            : next(context));
        application.Use((context, next) => FindUndecodable(context) is { } problem
            ? Answers.BadRequestAsync(context, problem)
            : next(context));
        application.Use((context, next) => application.Lifetime.ApplicationStarted.IsCancellationRequested
            ? next(context)
            : AnswerWhileStartingAsync(context));

        // Uses the raw target, for the access check too. A path that becomes a health check only after its dot segments
        // are resolved is the key of a register here.
        application.Use((context, next) =>
            context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget is var target
                && RegisterPath.TryParse(target, out var path)
                ? access.AdmitAsync(context, path.EscapedKey ?? "", () => CoordinationApi.IsWatch(context.Request)
                    ? coordination.WatchAsync(context, path)
                    : api.HandleAsync(context, path))
                : RegisterPath.TryParse(target, out var name, CoordinationApi.Locks)
                ? access.AdmitAsync(context, context.Request.Path, () => coordination.HandleLockAsync(context, name))
                : next(context));

        application.Services.GetRequiredService<ClusterApi>().Map(application);
        application.Services.GetRequiredService<MaintenanceApi>().Map(application);
        MapDiagnostics(application, access);
        application.MapMethods(ApiDescription.Path, GetOrHead, ApiDescription.Get);
        MapHealth(application, access);
    }

    /// <summary>The key of a register has a check of its own, which comes after that of the caller.</summary>
    private static string? FindUndecodable(HttpContext context)
    {
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        return UrlEscapes.FindProblem(context.Request.QueryString.Value, "query")
            ?? (RegisterPath.TryParse(target, out _) ? null : UrlEscapes.FindProblem(target, "path"));
    }

    /// <summary>A node may wait long for its init or for other nodes. It is alive meanwhile, but not ready.</summary>
    private static Task AnswerWhileStartingAsync(HttpContext context) => context.Request.Path.Value switch
    {
        "/health/live" when context.RequestServices.GetServices<ILivenessSource>()
            .Any(static source => source.Problem is not null) =>
            Answers.WriteAsync(context, StatusCodes.Status503ServiceUnavailable, new { live = false }),
        "/health/live" => Answers.WriteAsync(context, StatusCodes.Status200OK, new { live = true }),
        "/health/ready" => Answers.WriteAsync(context, StatusCodes.Status503ServiceUnavailable, new { ready = false }),
        "/health/may-stop" =>
            Answers.WriteAsync(context, StatusCodes.Status503ServiceUnavailable, new { mayStop = false }),
        _ when EventStream.NeedsSuccess(context.Request) => EventStream.PostponeAsync(context, "This silo starts."),
        _ when context.RequestServices.GetService<IOptions<CasPaxosClusterOptions>>() is { Value.IsUnlisted: true } =>
            Answers.UnavailableAsync(context, "This silo is starting. It may wait for other nodes; its log says why."),
        _ => Answers.UnavailableAsync(
            context, "This silo is starting. It may wait for other nodes, or for 'caspaxos init'; its log says which."),
    };

    private static void MapHealth(WebApplication application, HttpAccess access)
    {
        var health = application.Services.GetRequiredService<HealthCheckService>();
        var readiness = application.Services.GetRequiredService<ReadinessCheck>();
        var certificates = application.Services.GetServices<ICertificateSource>();
        application.MapMethods("/health/live", GetOrHead, async (HttpContext context) =>
        {
            var report = await health.CheckHealthAsync(
                check => check.Tags.Contains(CasPaxosHealthChecksBuilderExtensions.LiveTag), context.RequestAborted);
            var live = report.Status != HealthStatus.Unhealthy;
            return Results.Json(
                new { live }, statusCode: live ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);
        });
        application.MapMethods("/health/ready", GetOrHead, async (HttpContext context) =>
        {
            var report = await ReadinessReport.ReadAsync(
                health, readiness, certificates, application.Lifetime.ApplicationStopping, context.RequestAborted);
            var status = report.Ready ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
            var caller = access.Identify(context, count: false);
            return caller.Problem is not null
                ? Results.Json(new { report.Ready }, statusCode: status) // A health probe needs no more.
                : Results.Json(
                    caller.May(AccessRights.Admin) ? report : report.WithoutPlaces(), statusCode: status);
        });
        application.MapMethods("/health/may-stop", GetOrHead, async (HttpContext context) =>
        {
            var stopObstacle = await readiness.FindStopObstacleAsync(context.RequestAborted);
            var mayStop = stopObstacle is null;
            var status = mayStop ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
            return access.Identify(context, count: false).Problem is not null
                ? Results.Json(new { mayStop }, statusCode: status)
                : Results.Json(new { mayStop, stopObstacle }, statusCode: status);
        });
    }

    private static void MapDiagnostics(WebApplication application, HttpAccess access)
    {
        var options = application.Services.GetRequiredService<SiloHostOptions>();
        if (options.Console)
        {
            application.MapCasPaxosConsole();
        }

        if (options.Prometheus)
        {
            PrometheusExport.Map(application, options, access);
        }
    }

    /// <summary>Explains why a browser may have sent the request for a page of another site; null if not.</summary>
    /// <param name="request">The request.</param>
    /// <param name="onlyAddresses">
    /// True if the host must be an IP address or localhost, because any other name could belong to an attacker.
    /// </param>
    internal static string? FindStranger(HttpRequest request, bool onlyAddresses)
    {
        var (origin, host) = (request.Headers.Origin.ToString(), request.Host.Host);

        // Behind a proxy that ends TLS, the pages of the console have the scheme https.
        if (origin.Length > 0
            && !string.Equals(origin, $"https://{request.Host}", StringComparison.OrdinalIgnoreCase)
            && !string.Equals(origin, $"{request.Scheme}://{request.Host}", StringComparison.OrdinalIgnoreCase))
        {
            return $"Pages of another site ('{origin}') may not send requests to this silo.";
        }

        var isOurs = !onlyAddresses
            || IPAddress.TryParse(host, out _)
            || host.Equals("localhost", StringComparison.OrdinalIgnoreCase);
        return isOurs
            ? null
            : $"Call this silo by an IP address, or add '{host}' to AllowedHosts. Without access rules, pages of " +
                "another site could otherwise reach this silo by a host name of that site.";
    }
}
