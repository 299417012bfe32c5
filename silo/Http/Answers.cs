using Microsoft.Net.Http.Headers;

namespace CasPaxos.Silo;

/// <summary>Writes HTTP responses. Each says exactly what is known.</summary>
internal static class Answers
{
    /// <summary>The operation id, in requests and in responses. All retries have the same one.</summary>
    public const string OperationId = "Operation-Id";

    /// <summary>
    /// In a request: the position of the register before the operation was first sent. In a response: the position to
    /// send.
    /// </summary>
    public const string OperationSince = "Operation-Since";

    /// <summary>In a response: an earlier request had already applied the operation.</summary>
    public const string OperationRecovered = "Operation-Recovered";

    /// <summary>In a request: the token of the caller's lock (rule 26).</summary>
    public const string FencingToken = "Fencing-Token";

    /// <summary>In the response to a read: the seconds until the register expires.</summary>
    public const string TimeToLive = "Time-To-Live";

    /// <summary>Executes a request, and answers invalid input and missing rights.</summary>
    public static async Task TranslateAsync(HttpContext context, Func<Task> handle)
    {
        try
        {
            await handle();
        }
        catch (BadRequestException wrong)
        {
            await BadRequestAsync(context, wrong.Message, wrong.Status);
        }
        catch (ArgumentException wrong)
        {
            // The message contains the name of the parameter, which means nothing to the caller.
            var parameter = $" (Parameter '{wrong.ParamName}')";
            await BadRequestAsync(context, wrong.Message.Replace(parameter, "", StringComparison.Ordinal));
        }
        catch (UnauthorizedAccessException forbidden)
        {
            context.Response.Headers.Remove(OperationId); // No operation was sent, so there is none to retry.
            await ForbiddenAsync(context, forbidden.Message);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The caller has disconnected, so there is no response to write.
        }
    }

    public static void SetETag(HttpResponse response, ETag etag)
    {
        // HTTP: a register that does not exist has no representation, and so no ETag.
        if (!etag.IsAbsent)
        {
            response.Headers.ETag = $"\"{etag}\"";
        }
    }

    public static void SetSince(HttpResponse response, Position position) =>
        response.Headers[OperationSince] = $"\"{position}\"";

    public static Task BadRequestAsync(
        HttpContext context, string message, int status = StatusCodes.Status400BadRequest) =>
        WriteAsync(context, status, new { error = "bad-request", message });

    public static Task NotFoundAsync(HttpContext context) =>
        WriteAsync(context, StatusCodes.Status404NotFound, new { error = "absent" });

    public static Task NotAllowedAsync(HttpContext context, string methods)
    {
        context.Response.Headers[HeaderNames.Allow] = methods;
        if (HttpMethods.IsOptions(context.Request.Method))
        {
            context.Response.StatusCode = StatusCodes.Status204NoContent;
            return Task.CompletedTask;
        }

        return WriteAsync(context, StatusCodes.Status405MethodNotAllowed, new { error = "method-not-allowed" });
    }

    public static Task UnauthorizedAsync(HttpContext context)
    {
        context.Response.Headers.WWWAuthenticate = "Bearer";
        return WriteAsync(context, StatusCodes.Status401Unauthorized, new { error = "unauthorized" });
    }

    public static Task ForbiddenAsync(HttpContext context, string message) =>
        WriteAsync(context, StatusCodes.Status403Forbidden, new { error = "forbidden", message });

    public static Task UnavailableAsync(HttpContext context, string message) =>
        LaterAsync(context, StatusCodes.Status503ServiceUnavailable, "unavailable", message);

    public static Task TooManyAsync(HttpContext context, string message) =>
        LaterAsync(context, StatusCodes.Status429TooManyRequests, "too-many", message);

    /// <summary>Writes the response for an outcome that is not a success.</summary>
    public static Task FailureAsync(HttpContext context, Outcome outcome, long valueBytesMax)
    {
        switch (outcome)
        {
            case Outcome.Refused refused:
                return RefusedAsync(context, refused, valueBytesMax);
            case Outcome.Unavailable { Overtaken: true } overtaken:
                return WriteAsync(context, StatusCodes.Status504GatewayTimeout, new
                {
                    error = "overtaken",
                    message = $"{overtaken.Reason} This request changed nothing. If it was the first one with its " +
                        $"{OperationId}, send HEAD, and then the change again with a new id. If an earlier one got " +
                        "no answer, that one may have been applied: read the register to find out.",
                });
            case Outcome.Unavailable unavailable:
                return UnavailableAsync(context, unavailable.Reason);
            case Outcome.Unknown unknown:
                context.Response.Headers[OperationId] = unknown.Id.ToString();
                SetSince(context.Response, unknown.RetryPosition);
                return WriteAsync(context, StatusCodes.Status504GatewayTimeout, new
                {
                    error = "unknown",
                    message = $"The change may be applied, now or later. {unknown.Reason} Send the same request " +
                        $"again with these as {OperationId} and {OperationSince}: it is never applied twice.",
                    operationId = unknown.Id.ToString(),
                    since = unknown.RetryPosition.ToString(),
                });
            case Outcome.Faulted:
                return WriteAsync(context, StatusCodes.Status500InternalServerError, new { error = "faulted" });
            default:
                throw new System.Diagnostics.UnreachableException($"{outcome} is a success.");
        }
    }

    public static Task WriteAsync(HttpContext context, int status, object body)
    {
        context.Response.StatusCode = status;
        return HttpMethods.IsHead(context.Request.Method)
            ? Task.CompletedTask
            : context.Response.WriteAsJsonAsync(body, body.GetType(), context.RequestAborted);
    }

    private static Task LaterAsync(HttpContext context, int status, string error, string message)
    {
        context.Response.Headers.RetryAfter = "1";
        return WriteAsync(context, status, new { error, message });
    }

    private static Task RefusedAsync(HttpContext context, Outcome.Refused refused, long valueBytesMax)
    {
        var current = refused.Current.ETag;
        SetETag(context.Response, current);
        var (status, message) = refused.Reason switch
        {
            RefusalReason.Exists => (StatusCodes.Status412PreconditionFailed, "The register exists."),
            RefusalReason.ETagMismatch =>
                (StatusCodes.Status412PreconditionFailed, "The register is not at the expected ETag."),
            RefusalReason.Absent => (StatusCodes.Status404NotFound, "The register does not exist."),
            RefusalReason.NotANumber =>
                (StatusCodes.Status409Conflict, "The value is not a 64-bit number in decimal digits."),
            RefusalReason.Overflow => (StatusCodes.Status409Conflict, "The sum is not a 64-bit number."),
            RefusalReason.TooLarge =>
                (StatusCodes.Status409Conflict, $"The value would be over the limit of {valueBytesMax} bytes."),
            RefusalReason.IdReused =>
                (StatusCodes.Status422UnprocessableEntity,
                $"This {OperationId} was used for another request. A new operation needs a new id."),
            RefusalReason.Fenced => (StatusCodes.Status409Conflict, Registers.RegisterFencedException.Explanation),
            _ => (StatusCodes.Status409Conflict, "The register does not allow it."),
        };
        message = refused.Recovered ? "An earlier request of this operation was refused. This is final." : message;
        return WriteAsync(context, status, new
        {
            error = "refused",
            reason = refused.Reason.ToString(),
            message,
            etag = current.IsAbsent ? null : current.ToString(),
        });
    }
}
