using CasPaxos.Changes;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers;
using Microsoft.Extensions.Options;

namespace CasPaxos.Silo;

/// <summary>The HTTP API of the registers, for callers without .NET.</summary>
#pragma warning disable CA1001 // The semaphore holds nothing to give back: its wait handle is never asked for.
internal sealed class RegisterApi(
    IRegisterClient registers, ClientKeys keys, IOptions<CasPaxosOptions> options, SiloHostOptions host)
#pragma warning restore CA1001
{
    private readonly SemaphoreSlim _listings = new(host.HttpListingsMax);

    private int ValueBytesMax => options.Value.ValueBytesMax;

    /// <summary>Executes a request, and writes the response.</summary>
    public Task HandleAsync(HttpContext context, RegisterPath path) => Answers.TranslateAsync(
        context, () => path.EscapedKey is null ? RouteManyAsync(context) : RouteAsync(context, path));

    private Task RouteManyAsync(HttpContext context) => context.Request.Method switch
    {
        var method when HttpMethods.IsGet(method) || HttpMethods.IsHead(method) => ListAsync(context),
        var method when HttpMethods.IsDelete(method) => DeletePrefixAsync(context),
        _ => Answers.NotAllowedAsync(context, "GET, HEAD, DELETE"),
    };

    private Task RouteAsync(HttpContext context, RegisterPath path)
    {
        var method = context.Request.Method;
        if (HttpMethods.IsPost(method))
        {
            var (register, action) = path.SplitAction();
            return action switch
            {
                "increment" => IncrementAsync(context, Admitted(register)),
                "append" => AppendAsync(context, Admitted(register)),
                "fence" => FenceAsync(context, Admitted(register)),
                _ => throw new BadRequestException("POST takes /registers/{key}/increment, …/append or …/fence."),
            };
        }

        var key = Admitted(path);
        return HttpMethods.IsGet(method) || HttpMethods.IsHead(method) ? GetAsync(context, key)
            : HttpMethods.IsPut(method) ? PutAsync(context, key)
            : HttpMethods.IsDelete(method) ? DeleteAsync(context, key)
            : Answers.NotAllowedAsync(context, "GET, HEAD, PUT, DELETE, POST");
    }

    private RegisterKey Admitted(RegisterPath path)
    {
        var key = path.ToKey();
        keys.Admit(key.Text);
        return key;
    }

    private async Task GetAsync(HttpContext context, RegisterKey key)
    {
        QueryReader.Allow(context.Request, "read", "stale");
        var conditions = Preconditions.Of(context.Request);
        var outcome = await PackedState.CompleteAsync(
            registers, key, await ReadAsync(context, key), context.RequestAborted);
        if (outcome is not Outcome.Applied { Current: var current } read)
        {
            await Answers.FailureAsync(context, outcome, ValueBytesMax);
            return;
        }

        var response = context.Response;
        Answers.SetETag(response, current.ETag);
        Answers.SetSince(response, read.Position ?? current.ETag);
        if (conditions.Match is { } match && !match.Contains(current.ETag))
        {
            var refused = new Outcome.Refused(RefusalReason.ETagMismatch, current);
            await Answers.FailureAsync(context, refused, ValueBytesMax);
        }
        else if (!current.Exists)
        {
            await Answers.NotFoundAsync(context);
        }
        else if (conditions.MustBeAbsent || conditions.NoneMatch?.Contains(current.ETag) == true)
        {
            response.StatusCode = StatusCodes.Status304NotModified;
        }
        else
        {
            response.ContentType = "application/octet-stream";
            response.ContentLength = current.Payload.Length;
            response.Headers.XContentTypeOptions = "nosniff";
            response.Headers[Answers.TimeToLive] = read.TimeToLive is { } left ? $"{(long)left.TotalSeconds}" : null;
            if (HttpMethods.IsGet(context.Request.Method))
            {
                await response.Body.WriteAsync(current.Payload, context.RequestAborted);
            }
        }
    }

    private Task<Outcome> ReadAsync(HttpContext context, RegisterKey key)
    {
        var request = context.Request;
        var isSealed = QueryReader.Text(request, "read") switch
        {
            null => false,
            "sealed" => true,
            var other => throw new BadRequestException($"read must be 'sealed' or missing, not '{other}'."),
        };
        if (!QueryReader.Flag(request, "stale"))
        {
            return isSealed
                ? registers.GetSealedAsync(key, context.RequestAborted)
                : registers.GetAsync(key, context.RequestAborted);
        }

        return isSealed
            ? throw new BadRequestException("stale=true and read=sealed exclude each other. Send only one of them.")
            : registers.ReadPossiblyStaleAsync(key, context.RequestAborted);
    }

    private async Task PutAsync(HttpContext context, RegisterKey key)
    {
        QueryReader.Allow(context.Request, "ttl");
        var conditions = Preconditions.Of(context.Request);
        var expected = conditions.Expected();
        if (conditions.NoneMatch is not null || (conditions.MustBeAbsent && expected is not null))
        {
            throw new BadRequestException("PUT takes If-Match with one ETag, or If-None-Match: *, or neither.");
        }

        var body = await RequestBody.ReadAsync(context, ValueBytesMax);
        await WriteAsync(
            context,
            key,
            conditions.MustBeAbsent ? new Change.Create(body)
                : expected is { } etag ? new Change.CompareAndSwap(etag, body)
                : new Change.Put(body));
    }

    private async Task AppendAsync(HttpContext context, RegisterKey key)
    {
        QueryReader.Allow(context.Request, "ttl");
        Preconditions.Of(context.Request).RefuseAny("append");
        await WriteAsync(context, key, new Change.Append(await RequestBody.ReadAsync(context, ValueBytesMax)));
    }

    private async Task FenceAsync(HttpContext context, RegisterKey key)
    {
        QueryReader.Allow(context.Request);
        Preconditions.Of(context.Request).RefuseAny("fence");
        RequestBody.RefuseAny(context.Request, "The register keeps its value.");
        await (context.Request.Headers.ContainsKey(Answers.FencingToken)
            ? WriteAsync(context, key, new Change.Fence())
            : throw new BadRequestException($"The header {Answers.FencingToken} is missing."));
    }

    private async Task WriteAsync(HttpContext context, RegisterKey key, Change change)
    {
        var outcome = await ExecuteAsync(context, key, change);
        if (outcome is not Outcome.Applied applied)
        {
            await Answers.FailureAsync(context, outcome, ValueBytesMax);
            return;
        }

        context.Response.StatusCode = applied.Created ? StatusCodes.Status201Created : StatusCodes.Status204NoContent;
    }

    private async Task DeleteAsync(HttpContext context, RegisterKey key)
    {
        QueryReader.Allow(context.Request);
        var conditions = Preconditions.Of(context.Request);
        conditions.RefuseNoneMatch("DELETE");
        var expected = conditions.Expected();
        var outcome = await ExecuteAsync(
            context, key, new Change.Delete(expected));
        if (outcome is Outcome.Applied)
        {
            context.Response.Headers.Remove("ETag"); // This is the ETag of the tombstone, which cannot be read.
            context.Response.StatusCode = StatusCodes.Status204NoContent;
            return;
        }

        if (expected is not null && outcome is Outcome.Refused { Reason: RefusalReason.Absent } absent)
        {
            outcome = absent with { Reason = RefusalReason.ETagMismatch };
        }

        await Answers.FailureAsync(context, outcome, ValueBytesMax);
    }

    private async Task IncrementAsync(HttpContext context, RegisterKey key)
    {
        var request = context.Request;
        QueryReader.Allow(request, "by", "ttl");
        Preconditions.Of(request).RefuseAny("increment");
        RequestBody.RefuseAny(request, "…/increment?by=5 adds 5.");
        var by = QueryReader.Number(request, "by", 1, long.MinValue, long.MaxValue);
        var outcome = await ExecuteAsync(context, key, new Change.Increment(by));
        if (outcome is not Outcome.Applied applied)
        {
            await Answers.FailureAsync(context, outcome, ValueBytesMax);
            return;
        }

        context.Response.ContentType = "text/plain";
        context.Response.ContentLength = applied.Current.Payload.Length;
        await context.Response.Body.WriteAsync(applied.Current.Payload, context.RequestAborted);
    }

    private Task ListAsync(HttpContext context)
    {
        var request = context.Request;
        QueryReader.Allow(request, "prefix", "after", "limit");
        var limit = (int)QueryReader.Number(request, "limit", ListQuery.LimitDefault, 1, RegisterPage.Max);
        var (prefix, after) = (QueryReader.Text(request, "prefix") ?? "", QueryReader.Text(request, "after"));
        keys.Admit(prefix);
        var query = new ListQuery(prefix)
        {
            After = string.IsNullOrEmpty(after) ? null : new RegisterKey(after),
            Limit = limit,
        };
        return RunListingAsync(context, async () =>
        {
            var page = keys.Admitted(await registers.ListAsync(query, context.RequestAborted));
            return (StatusCodes.Status200OK, new
            {
                registers = page.Registers.Select(one => new { key = one.Key.Text, etag = one.ETag.ToString() }),
                unreadable = page.Unreadable.Select(one => new { key = one.Key.Text, problem = one.Problem }),
                next = page.Next?.Text,
            });
        });
    }

    private Task DeletePrefixAsync(HttpContext context)
    {
        var request = context.Request;
        QueryReader.Allow(request, "prefix", "dryRun");
        Preconditions.Of(request).RefuseAny("A delete by prefix");
        var (prefix, dryRun) = (QueryReader.Text(request, "prefix") ?? "", QueryReader.Flag(request, "dryRun"));
        keys.Admit(prefix);
        PrefixDeletion.Validate(prefix);
        keys.AdmitAll(prefix);
        context.Features.Get<Caller>()?.Demand(dryRun ? AccessRights.Read : AccessRights.Write, prefix);
        var fenced = WithToken(request);
        return RunListingAsync(context, async () =>
        {
            var result = await fenced.DeleteByPrefixAsync(prefix, dryRun, context.RequestAborted);
            return (
                result.IsComplete ? StatusCodes.Status200OK : StatusCodes.Status409Conflict,
                new { dryRun, result.Deleted, result.Failed, result.IsComplete, result.Problems });
        });
    }

    /// <summary>Runs a request that lists registers, if there is room for it, and writes the response.</summary>
    private async Task RunListingAsync(HttpContext context, Func<Task<(int Status, object Body)>> run)
    {
        if (!_listings.Wait(0))
        {
            await Answers.TooManyAsync(
                context,
                $"This silo already executes {host.HttpListingsMax} listings. Try again later, or at another silo.");
            return;
        }

        (int Status, object Body) answer;
        try
        {
            answer = await run();
        }
        catch (RegisterGrainException failure)
        {
            await Answers.UnavailableAsync(context, failure.Message);
            return;
        }
        finally
        {
            _listings.Release();
        }

        await Answers.WriteAsync(context, answer.Status, answer.Body);
    }

    private IRegisterClient WithToken(HttpRequest request) => request.Headers[Answers.FencingToken] is [_, ..] token
        ? registers.WithToken(FencingToken.Parse(token.ToString()))
        : registers;

    /// <summary>
    /// Applies a change under the caller's id, or under a generated one, and returns the id in the headers.
    /// </summary>
    private async Task<Outcome> ExecuteAsync(HttpContext context, RegisterKey key, Change change)
    {
        var request = context.Request;
        var operation = NamedOperation.Of(request, change) with
        {
            TimeToLive = QueryReader.Text(request, "ttl") is { } time ? DurationText.ReadTimeToLive("ttl", time) : null,
        };
        var fenced = WithToken(request);
        var headers = context.Response.Headers;
        headers[Answers.OperationId] = operation.Name.ToString("N");
        var outcome = await operation.ExecuteAsync(fenced, key, context.RequestAborted);
        if (outcome is Outcome.Unavailable && operation.Since is { } since)
        {
            Answers.SetSince(context.Response, since); // The caller needs the same position for its next retry.
        }

        if (outcome is Outcome.Applied applied)
        {
            Answers.SetETag(context.Response, applied.ETag);
            if (applied.Recovered)
            {
                headers[Answers.OperationRecovered] = "true";
            }
        }

        return outcome;
    }
}
