using System.Globalization;
using System.Text.Encodings.Web;
using CasPaxos.Changes;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Access;

/// <summary>
/// Logs who has changed which register and who was refused, in the category <c>CasPaxos.Audit</c>. It contains neither
/// values nor tokens. The silo that receives a request logs it. If an operation was sent several times, it has several
/// entries with the same id.
/// </summary>
internal sealed partial class AuditLog(ILoggerFactory loggers)
{
    public const string Category = "CasPaxos.Audit";

    private readonly ILogger _logger = loggers.CreateLogger(Category);

    /// <summary>False if changes are not logged, so that no entry needs to be prepared.</summary>
    public bool IsOn => _logger.IsEnabled(LogLevel.Information);

    /// <summary>Logs a permitted change and its outcome.</summary>
    public void Changed(Caller caller, string key, Operation operation, Outcome outcome) =>
        Changed(caller, key, operation, outcome switch
        {
            Outcome.Applied applied => applied.Recovered ? "Applied by an earlier request" : nameof(Outcome.Applied),
            Outcome.Refused refused => $"{nameof(Outcome.Refused)} ({refused.Reason})",
            _ => outcome.GetType().Name,
        });

    /// <summary>Logs a permitted change that ended with an exception. Its outcome is unknown.</summary>
    public void Changed(Caller caller, string key, Operation operation, Exception failure) =>
        Changed(caller, key, operation, $"{nameof(Outcome.Unknown)} ({failure.GetType().Name})");

    /// <summary>Logs a permitted request to change the members of the cluster.</summary>
    public void ChangedMembers(Caller caller, string change, string outcome) =>
        LogMembers(_logger, caller.Name, Printable(change), Printable(outcome), caller.Remote);

    /// <summary>Logs a permitted request for a job or for a lock.</summary>
    public void BeganJob(Caller caller, string job) => LogJob(_logger, caller.Name, Printable(job), caller.Remote);

    /// <summary>Logs that a known caller lacked a right.</summary>
    public void Refused(Caller caller, string call, string key, string reason) =>
        LogRefused(_logger, caller.Name, call, Printable(key), caller.Remote, Printable(reason));

    /// <summary>Logs an unknown caller.</summary>
    public void Unrecognised(object remote, string problem) => LogUnrecognised(_logger, remote, problem);

    private void Changed(Caller caller, string key, Operation operation, string outcome)
    {
        var change = operation.Change is Change.Custom custom
            ? Printable($"Custom:{custom.Name}")
            : operation.Change.GetType().Name;
        LogChanged(_logger, caller.Name, change, Printable(key), operation.Id, outcome, caller.Remote);
    }

    /// <summary>Escapes text from a caller. Line breaks could forge a log entry, and U+202E reverses one.</summary>
    internal static string Printable(string text) =>
        text.Any(static one => char.GetUnicodeCategory(one) is UnicodeCategory.Control or UnicodeCategory.Format)
            ? JavaScriptEncoder.Default.Encode(text)
            : text;

    [LoggerMessage(7001, LogLevel.Information,
        "{Principal} requested {Change} of '{Key}': {Outcome}. Operation {OperationId}, from {Remote}.")]
    private static partial void LogChanged(
        ILogger logger,
        string? principal,
        string change,
        string key,
        OperationId operationId,
        string outcome,
        object remote);

    [LoggerMessage(7004, LogLevel.Information,
        "{Principal} requested a change of the members, '{Change}': {Outcome}. From {Remote}.")]
    private static partial void LogMembers(
        ILogger logger, string? principal, string change, string outcome, object remote);

    [LoggerMessage(7005, LogLevel.Information, "{Principal} requested '{Job}'. From {Remote}.")]
    private static partial void LogJob(ILogger logger, string? principal, string job, object remote);

    [LoggerMessage(7002, LogLevel.Warning, "{Principal} was refused {Call} of '{Key}', from {Remote}: {Reason}")]
    private static partial void LogRefused(
        ILogger logger, string? principal, string call, string key, object remote, string reason);

    [LoggerMessage(7003, LogLevel.Warning, "A caller from {Remote} was not recognised: {Reason}")]
    private static partial void LogUnrecognised(ILogger logger, object remote, string reason);
}
