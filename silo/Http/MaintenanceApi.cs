using CasPaxos.Logs.Formats;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Maintenance;
using Microsoft.AspNetCore.Http.Features;

namespace CasPaxos.Silo;

/// <summary>
/// The tools of an operator over HTTP. They need the right <see cref="AccessRights.Admin"/>. Those that show or change
/// registers also need the right to read or write them. A job runs as long as its request.
/// </summary>
internal sealed partial class MaintenanceApi(
    SiloRegisters registers,
    ServiceReporter reporter,
    HttpAccess access,
    AuditLog audit,
    ContinuousSettings backups,
    ILogger<MaintenanceApi> logger)
{
    private const string JsonLines = "application/x-ndjson";

    private RegisterClient Client => registers.Client;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/cluster/status", access.ForAdmins(ShowAsync));
        routes.MapGet("/cluster/inspect", access.ForAdmins(InspectAsync));
        routes.MapGet("/cluster/state", access.ForAdmins(ShowStateAsync));
        routes.MapPost("/cluster/verify", access.ForAdmins(VerifyAsync));
        routes.MapGet("/cluster/export", access.ForAdmins(ExportAsync));
        routes.MapGet("/cluster/backup", access.ForAdmins(BackUpAsync));
        routes.MapPost("/cluster/import", access.ForAdmins(context => ImportAsync(context, isRestore: false)));
        routes.MapPost("/cluster/restore", access.ForAdmins(context => ImportAsync(context, isRestore: true)));
    }

    private async Task ShowAsync(HttpContext context)
    {
        QueryReader.Allow(context.Request);
        var status = await reporter.StatusAsync(context.RequestAborted);
        var survey = await reporter.SurveyAsync(context.RequestAborted);
        await Answers.WriteAsync(context, StatusCodes.Status200OK, survey.ToDocument(status.Slots, status.Silos));
    }

    private static RegisterKey AdmitKey(HttpContext context)
    {
        QueryReader.Allow(context.Request, "key");
        var key = ReadKey(context, "key") ?? throw new BadRequestException("The parameter key is missing.");
        HttpAccess.CallerOf(context).Demand(AccessRights.Read, key.Text);
        return key;
    }

    private async Task ShowStateAsync(HttpContext context)
    {
        try
        {
            if (await Client.GetStateAsJsonAsync(AdmitKey(context), context.RequestAborted) is not { } json)
            {
                await Answers.NotFoundAsync(context);
                return;
            }

            context.Response.ContentType = "application/json; charset=utf-8";
            context.Response.Headers.XContentTypeOptions = "nosniff";
            await context.Response.WriteAsync(json, context.RequestAborted);
        }
        catch (Exception wrong) when (wrong is InvalidDataException or ArgumentException)
        {
            throw new BadRequestException(wrong.Message);
        }
    }

    private async Task InspectAsync(HttpContext context)
    {
        var inspection = await Inspection.TakeAsync(Client, AdmitKey(context), context.RequestAborted);
        await Answers.WriteAsync(context, StatusCodes.Status200OK, Documents.Join(inspection));
    }

    private async Task VerifyAsync(HttpContext context)
    {
        QueryReader.Allow(context.Request, "prefix", "after", "rate", "repair");
        var report = new VerificationReport
        {
            Prefix = Admit(context, AccessRights.Read),
            BeganAfter = ReadKey(context, "after")?.Text,
        };
        var pace = ReadPace(context, progress => WriteLineAsync(context, new { progress, report.After }));
        var verifier = new Verifier(Client, pace, QueryReader.Flag(context.Request, "repair"));
        await foreach (var findings in verifier.RunAsync(report, context.RequestAborted))
        {
            foreach (var finding in findings)
            {
                await WriteLineAsync(context, new { finding });
            }
        }

        await WriteLineAsync(context, new { result = report });
    }

    private async Task ExportAsync(HttpContext context)
    {
        QueryReader.Allow(context.Request, "prefix", "rate");
        var (prefix, pace, stop) = (Admit(context, AccessRights.Read), ReadPace(context), context.RequestAborted);
        var header = await Exporter.DescribeAsync(Client, ExportKind.Export, prefix, stop);
        using var tally = new ExportTally();
        var writer = new ExportWriter(context.Response.Body, tally);
        context.Response.ContentType = JsonLines;
        await writer.BeginAsync(header, stop);
        await writer.FinishAsync(Exporter.ReadAsync(Client, prefix, after: null, pace, stop), pace, stop);
    }

    private async Task BackUpAsync(HttpContext context)
    {
        var (request, stop) = (context.Request, context.RequestAborted);
        QueryReader.Allow(request, "rate", "oneMoment", "listing");
        var mode = (QueryReader.Flag(request, "oneMoment"), QueryReader.Flag(request, "listing")) switch
        {
            (true, true) => throw new BadRequestException("Give oneMoment or listing, not both."),
            (true, false) => BackupMode.OneMoment,
            (false, true) => BackupMode.Listing,
            _ => BackupMode.Best,
        };
        Admit(context, AccessRights.Read);
        var backup = new Backup(Client, mode, ReadPace(context, usual: Backup.RateDefault), Warn);
        var header = await Exporter.DescribeAsync(Client, ExportKind.Backup, prefix: "", stop);
        using var tally = new ExportTally();
        try
        {
            var keys = backups.ReadKeys();
            context.Response.ContentType = keys is null ? JsonLines : "application/octet-stream";
            await BackupCipher.WriteAsync(
                context.Response.Body,
                keys,
                async body => header = await backup.WriteAsync(new(body, tally), header, earlier: null, stop),
                stop);
            if (header.IsTorn || tally.Trailer.Unreadable > 0)
            {
                // The server sends all bytes, but not the end of the response. So a caller keeps the file, and fails.
                // An abort would drop the bytes that are still in a buffer.
                await context.Response.Body.FlushAsync(stop);
                throw new IOException(
                    $"The backup {(header.IsTorn ? "is no consistent snapshot" : "lacks unreadable registers")}. " +
                    "The caller has got the whole file, but the connection is closed as after a failure.");
            }
        }
        catch (CutException impossible) when (tally.Bytes == 0)
        {
            await RefuseAsync(context, $"The backup cannot be a consistent snapshot. {impossible.Message}");
        }
        catch (FormatException wrongKeys) when (tally.Bytes == 0)
        {
            await RefuseAsync(context, wrongKeys.Message);
        }

        // It comes before the first byte of a torn backup. HTTP/1.0, which proxies use, has no mark for the end of a
        // response, so only a length that is never reached shows the failure.
        void Warn(string warning)
        {
            LogBackup(logger, warning);
            if (HttpProtocol.IsHttp10(request.Protocol))
            {
                context.Response.ContentLength = 1L << 50;
            }
        }
    }

    private async Task ImportAsync(HttpContext context, bool isRestore)
    {
        var (request, stop) = (context.Request, context.RequestAborted);
        string[] common = ["rate", "dryRun", "acceptLoss"];
        QueryReader.Allow(request, isRestore ? common : [.. common, "prefix", "after", "overwrite"]);
        var options = FileImport.NewOptions() with
        {
            By = HttpAccess.CallerOf(context).Name ?? "HTTP",
            IsRestore = isRestore,
            Prefix = Admit(context, AccessRights.Write),
            After = ReadKey(context, "after"),
            Overwrite = QueryReader.Flag(request, "overwrite"),
            DryRun = QueryReader.Flag(request, "dryRun"),
            AcceptLoss = QueryReader.Flag(request, "acceptLoss"),
        };
        Importer? importer = null;
        var pace = ReadPace(context, progress => WriteLineAsync(context, new { progress, importer!.Summary.After }));

        // The checksum is at the end. So the whole body goes to a temporary file before anything is written.
        context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = null;
        await using var body = await ScratchFile.FillAsync(copy => request.Body.CopyToAsync(copy, stop));
        try
        {
            await using var file = BackupCipher.IsEncrypted(body)
                ? await ScratchFile.FillAsync(copy => BackupCipher.DecryptAsync(body, copy, backups.ReadKeys(), stop))
                : body;
            var survey = new ExportSurvey(file, options.Wants, new LogSurvey(), stop);
            (options, var warning) = await FileImport.PrepareAsync(Client, file, options, stop);
            importer = await Importer.CheckAsync(Client, file, survey, options, stop);
            importer.Summary.Warning = warning;
            await foreach (var problem in importer.RunAsync(pace, stop).SelectMany(static page => page))
            {
                await WriteLineAsync(context, new { problem });
            }

            await WriteLineAsync(context, new { result = importer.Summary });
        }
        catch (Exception wrong)
            when (wrong is InvalidDataException or InvalidOperationException or AdminException or FormatException
                && !context.Response.HasStarted)
        {
            // A 422 says that nothing was changed.
            await (importer is null
                ? RefuseAsync(context, wrong.Message)
                : Answers.UnavailableAsync(context, wrong.Message));
        }
    }

    /// <summary>Checks the right for the prefix of a job, and logs the job.</summary>
    /// <returns>The prefix.</returns>
    private string Admit(HttpContext context, AccessRights right)
    {
        var (caller, prefix) = (HttpAccess.CallerOf(context), QueryReader.Text(context.Request, "prefix") ?? "");
        caller.Demand(right, prefix);
        audit.BeganJob(caller, $"{context.Request.Path}{context.Request.QueryString}");
        return prefix;
    }

    private Pace ReadPace(HttpContext context, Func<JobProgress, Task>? report = null, int? usual = null)
    {
        var rate = (int)QueryReader.Number(context.Request, "rate", absent: 0, min: 1, int.MaxValue);
        return new(Client.Time, rate > 0 ? rate : usual, report) { HasDefaultRate = rate == 0 };
    }

    private static async Task RefuseAsync(HttpContext context, string message) => await Answers.WriteAsync(
        context, StatusCodes.Status422UnprocessableEntity, new { error = "refused", message });

    private static RegisterKey? ReadKey(HttpContext context, string name)
    {
        try
        {
            return QueryReader.Text(context.Request, name) is { } text ? new RegisterKey(text) : null;
        }
        catch (ArgumentException wrong)
        {
            throw new BadRequestException($"{name}: {wrong.Message}");
        }
    }

    private static async Task WriteLineAsync(HttpContext context, object document)
    {
        context.Response.ContentType ??= JsonLines;
        await context.Response.Body.WriteAsync(Documents.Write(document), context.RequestAborted);
    }

    [LoggerMessage(2785, LogLevel.Warning, "A backup over HTTP: {Warning}")]
    private static partial void LogBackup(ILogger logger, string warning);
}
