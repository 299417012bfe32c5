using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Orleans.Access;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Silo;

/// <summary>
/// Shows and changes the members of the cluster over HTTP. Needs the right <see cref="Orleans.AccessRights.Admin"/>.
/// </summary>
internal sealed class ClusterApi(IRegisterCluster cluster, HttpAccess access, AuditLog audit)
{
    private const string Members = "/cluster";
    private const string Change = "/cluster/change";

    private static readonly JsonSerializerOptions Strict = new(JsonSerializerDefaults.Web)
    {
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    };

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapMethods(Members, [HttpMethods.Get, HttpMethods.Head], access.ForAdmins(ShowAsync));
        routes.MapPost(Change, access.ForAdmins(BeginAsync));
        routes.MapDelete(Change, access.ForAdmins(AbortAsync));
        routes.MapPost(
            $"{Change}/resume",
            access.ForAdmins(context => RecordAsync(context, "resume", cluster.ResumeAsync)));
        routes.MapPut($"{Members}/members/{{slot:int}}", access.ForAdmins(ReaddressAsync));
    }

    private static string NameOf(HttpContext context) => HttpAccess.CallerOf(context).Name ?? "HTTP";

    private Task AbortAsync(HttpContext context)
    {
        var reason = QueryReader.Text(context.Request, "reason");
        return RecordAsync(context, "abort", stop => cluster.AbortAsync(NameOf(context), reason, stop));
    }

    private async Task ShowAsync(HttpContext context) =>
        await AnswerAsync(context, StatusCodes.Status200OK, await cluster.ReadAsync(context.RequestAborted));

    private async Task BeginAsync(HttpContext context)
    {
        var request = await ReadAsync<ChangeRequest>(context);
        var change = new MemberChange(request.Remove, request.Add)
        {
            PrepareQuorum = request.PrepareQuorum,
            AcceptQuorum = request.AcceptQuorum,
            AllowDegraded = request.AllowDegraded,
            By = NameOf(context),
            Reason = request.Reason,
            RegistersPerSecond = request.Rate,
            IfEpoch = request.IfEpoch,
            Weights = request.Weights,
            Team = request.Team,
            AcceptRisk = request.AcceptRisk,
        };
        if (request.DryRun)
        {
            await DecideAsync(
                context, StatusCodes.Status200OK, () => cluster.PlanAsync(change, context.RequestAborted));
            return;
        }

        context.Response.Headers.Location = Members;
        var entry = $"{request}".Replace( // A record prints only the type of an array.
            $"Weights = {typeof(int[])}", $"Weights = [{string.Join(',', request.Weights ?? [])}]");
        await AuditedAsync(context, entry, () => DecideAsync(
            context, StatusCodes.Status202Accepted, () => cluster.BeginAsync(change, context.RequestAborted)));
    }

    private async Task ReaddressAsync(HttpContext context)
    {
        var slot = int.Parse((string)context.GetRouteValue("slot")!, CultureInfo.InvariantCulture);
        var request = await ReadAsync<AddressRequest>(context);
        await RecordAsync(
            context,
            $"replica {slot} {request}",
            stop => cluster.ReaddressAsync(slot, request.Address, NameOf(context), stop));
    }

    private Task RecordAsync(
        HttpContext context, string what, Func<CancellationToken, Task<ClusterMembers>> record) =>
        AuditedAsync(context, what, () => DecideAsync(
            context, StatusCodes.Status200OK, () => record(context.RequestAborted)));

    private async Task AuditedAsync(HttpContext context, string what, Func<Task> handle)
    {
        try
        {
            await handle();
        }
        finally
        {
            audit.ChangedMembers(
                HttpAccess.CallerOf(context), what, $"status {context.Response.StatusCode}");
        }
    }

    private static async Task DecideAsync(HttpContext context, int status, Func<Task<ClusterMembers>> decide)
    {
        try
        {
            await AnswerAsync(context, status, await decide());
        }
        catch (InvalidOperationException pending)
        {
            context.Response.Headers.Location = default;
            await Answers.WriteAsync(
                context, StatusCodes.Status409Conflict, new { error = "conflict", message = pending.Message });
        }
        catch (Exception refused) when (refused is MemberRefusedException or ArgumentException)
        {
            context.Response.Headers.Location = default;
            await Answers.WriteAsync(context, StatusCodes.Status422UnprocessableEntity, new
            {
                error = "refused",
                message = refused.Message,
            });
        }
    }

    private static async Task<TRequest> ReadAsync<TRequest>(HttpContext context)
        where TRequest : class
    {
        const int BytesMax = 16 * 1024;
        var body = await RequestBody.ReadAsync(context, BytesMax);
        try
        {
            return JsonSerializer.Deserialize<TRequest>(body, Strict)
                ?? throw new BadRequestException("The body must be a JSON object, not null.");
        }
        catch (JsonException wrong)
        {
            throw new BadRequestException($"The body is not the expected JSON: {wrong.Message}");
        }
    }

    private static Task AnswerAsync(HttpContext context, int status, ClusterMembers members) =>
        Answers.WriteAsync(context, status, members.ToDocument());

    /// <summary>The body of a request for a change.</summary>
    private sealed record ChangeRequest(
        int? Remove = null,
        string? Add = null,
        int? PrepareQuorum = null,
        int? AcceptQuorum = null,
        bool AllowDegraded = false,
        bool DryRun = false,
        string? Reason = null,
        int? Rate = null,
        long? IfEpoch = null,
        int[]? Weights = null,
        int Team = 0,
        bool AcceptRisk = false);

    /// <summary>The body of a request for another address.</summary>
    private sealed record AddressRequest([property: JsonRequired] string Address);
}
