using System.Text;
using System.Text.Json;
using CasPaxos.Changes;

namespace CasPaxos.Client;

/// <summary>
/// Reports the outcome of an operation: the result on standard output, and everything else on standard error.
/// </summary>
internal sealed class OutcomeReport(CommandContext context, string command, RegisterKey key, Operation operation)
{
    /// <summary>Prints an outcome.</summary>
    /// <param name="outcome">The outcome.</param>
    /// <param name="interrupted">True if Ctrl-C ended the wait.</param>
    /// <returns>The exit code.</returns>
    public int Print(Outcome outcome, bool interrupted)
    {
        var said = CodeOf(outcome);
        var exitCode = interrupted ? ExitCodes.Interrupted : said;
        try
        {
            if (context.Printer.Json)
            {
                context.Printer.Object(json => Write(json, outcome, said, exitCode));
            }
            else if (outcome is Outcome.Applied applied && said == ExitCodes.Applied)
            {
                PrintAnswer(applied);
            }
        }
        catch (OutputFailedException lost) when (!IsRead)
        {
            // Do not report the change itself as failed. The caller might repeat it.
            var at = outcome is Outcome.Applied applied ? $", at ETag {applied.ETag}" : "";
            context.Printer.Note($"{lost.Message} The outcome is: {CommandRunner.OutcomeName(said)}{at}.");
            exitCode = lost.ExitCode;
        }

        if (Message(outcome) is { } message)
        {
            var retry = outcome is Outcome.Unknown unknown ? Retry(unknown) : null;
            context.Printer.Note(interrupted ? $"Interrupted. {message}" : message, retry);
        }

        return exitCode;
    }

    private string Key => ShellText.Escape(key.Text);

    private bool IsRead => operation.Change.IsRead;

    private int CodeOf(Outcome outcome) => outcome switch
    {
        Outcome.Applied applied => IsRead && !applied.Current.Exists ? ExitCodes.Absent : ExitCodes.Applied,
        Outcome.Refused { Reason: RefusalReason.Absent } => ExitCodes.Absent,
        Outcome.Refused => ExitCodes.Refused,
        Outcome.Unavailable => ExitCodes.Unavailable,
        Outcome.Unknown => ExitCodes.Unknown,
        _ => ExitCodes.Failed,
    };

    private void PrintAnswer(Outcome.Applied applied)
    {
        switch (operation.Change)
        {
            case Change.Read or Change.SealedRead:
                context.Printer.Raw(applied.Current.Payload);
                break;
            case Change.Increment:
                context.Printer.Line(Encoding.UTF8.GetString(applied.Current.Payload.Span));
                break;
            case Change.Fence or Change.Unfence:
                context.Printer.Line(applied.Current.ETag.ToString());
                break;
            case Change.Delete:
                context.Printer.Line("deleted");
                break;
            default:
                context.Printer.Line(applied.ETag.ToString());
                break;
        }
    }

    private string? Message(Outcome outcome) => outcome switch
    {
        Outcome.Applied { Recovered: true } =>
            "An earlier attempt had applied it; others may have changed the register since.",
        Outcome.Applied applied => IsRead && !applied.Current.Exists ? $"Register '{Key}' does not exist." : null,
        Outcome.Refused refused => Refusal(refused),
        Outcome.Unavailable unavailable => IsRead
            ? $"Unavailable. Try again later. {unavailable.Reason}"
            : $"Unavailable, nothing was changed. Try again later. {unavailable.Reason}",
        Outcome.Unknown unknown =>
            $"Unknown: operation {unknown.Id} may be applied to register '{Key}' or not. {unknown.Reason}\n" +
            $"To find out, run this command. It never applies the operation twice (since {unknown.RetryPosition}):",
        Outcome.Faulted faulted => $"Failed, nothing was changed: {CommandRunner.Sentence(faulted.Exception)}",
    };

    private string Refusal(Outcome.Refused refused)
    {
        var at = refused.Current.Exists ? $"it is at ETag {refused.Current.ETag}" : "it does not exist";
        if (refused.Recovered)
        {
            return $"Refused: an earlier attempt was refused ({refused.Reason}), and this is final; now {at}.";
        }

        return refused.Reason switch
        {
            RefusalReason.Absent => $"Register '{Key}' does not exist: there is nothing to delete.",
            RefusalReason.Exists => $"Refused: register '{Key}' exists; {at}.",
            RefusalReason.ETagMismatch =>
                $"Refused: register '{Key}' does not have the expected ETag; {at}. Read it again, and decide.",
            RefusalReason.NotANumber => $"Refused: register '{Key}' does not contain a number; {at}.",
            RefusalReason.Overflow => $"Refused: the sum does not fit into 64 bits; register '{Key}' is unchanged.",
            RefusalReason.TooLarge => $"Refused: the value would be over the limit; register '{Key}' is unchanged.",
            RefusalReason.Fenced => $"Refused: '{Key}' is unchanged. {Registers.RegisterFencedException.Explanation}",
            _ => $"Refused by the change; register '{Key}' is unchanged; {at}.",
        };
    }

    private string Retry(Outcome.Unknown unknown) => RetryCommandLine.Of(context.Arguments, command, unknown);

    private void Write(Utf8JsonWriter json, Outcome outcome, int said, int exitCode)
    {
        json.WriteString("command", command);
        json.WriteString("key", key.Text);
        json.WriteString("outcome", CommandRunner.OutcomeName(said));
        json.WriteNumber("exitCode", exitCode);
        json.WriteBoolean("interrupted", exitCode == ExitCodes.Interrupted);
        if (!IsRead)
        {
            json.WriteString("operationId", operation.Id.ToString());
        }

        switch (outcome)
        {
            case Outcome.Applied applied:
                json.WriteBoolean("recovered", applied.Recovered);
                if (!IsRead)
                {
                    json.WriteString("appliedETag", applied.ETag.ToString());
                }

                if (applied.TimeToLive is { } left)
                {
                    json.WriteNumber("ttlSeconds", (long)left.TotalSeconds);
                }

                WriteCurrent(json, applied.Current, withValue: IsRead || operation.Change is Change.Increment);
                break;
            case Outcome.Refused refused:
                json.WriteBoolean("recovered", refused.Recovered);
                json.WriteString("refusal", refused.Reason.ToString());
                WriteCurrent(json, refused.Current, withValue: true);
                break;
            case Outcome.Unknown unknown:
                json.WriteString("since", unknown.RetryPosition.ToString());
                json.WriteString("reason", Redaction.Apply(unknown.Reason));
                json.WriteString("retry", Retry(unknown));
                break;
            case Outcome.Unavailable unavailable:
                json.WriteString("reason", Redaction.Apply(unavailable.Reason));
                break;
            case Outcome.Faulted faulted:
                json.WriteString("reason", Redaction.Apply(CommandRunner.Sentence(faulted.Exception)));
                break;
        }
    }

    /// <summary>
    /// Writes the state of the register. A value that the caller has just sent is left out: it may be large.
    /// </summary>
    private static void WriteCurrent(Utf8JsonWriter json, Snapshot current, bool withValue)
    {
        json.WriteBoolean("exists", current.Exists);
        json.WriteString("etag", current.ETag.ToString());
        json.WriteNumber("bytes", current.Payload.Length);
        if (current.Exists && withValue)
        {
            Printer.WriteValue(json, current.Payload);
        }
    }
}
