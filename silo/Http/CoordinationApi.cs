using System.Collections.Concurrent;
using CasPaxos.Coordination;
using CasPaxos.Coordination.Sessions;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Coordinating;

namespace CasPaxos.Silo;

/// <summary>Watches as server-sent events, and locks as leases that their holders renew at any silo.</summary>
internal sealed class CoordinationApi(
    Coordinator coordinator,
    ClientWatches watches,
    ClientKeys keys,
    HttpAccess access,
    AuditLog audit,
    SiloHostOptions host,
    IHostApplicationLifetime lifetime)
{
    public const string Locks = "/locks";

    private const int WaitSecondsMax = 600;
    private const string Stops = "This silo stops. Use another one.";

    private readonly ConcurrentDictionary<string, LeaseQuota> _quotas = new();
    private int _lasting;

    public static bool IsWatch(HttpRequest request) =>
        HttpMethods.IsGet(request.Method) && request.Query.ContainsKey("watch");

    public Task WatchAsync(HttpContext context, RegisterPath path) => TranslateAsync(context, stop =>
    {
        var (request, isPrefix) = (context.Request, path.EscapedKey is null);
        QueryReader.Allow(request, "watch", isPrefix ? "prefix" : "after");
        if (QueryReader.Text(request, "watch") is not ("" or "true"))
        {
            throw new BadRequestException("watch takes no value. Leave it out to read once.");
        }

        var target = isPrefix ? QueryReader.Text(request, "prefix") ?? "" : path.ToKey().Text;
        var caller = Admit(context, AccessRights.Read, target is "" ? target : new RegisterKey(target).Text);
        var events = isPrefix
            ? coordinator.WatchPrefixAsync(target, stop)
                .Where(next => next is not WatchEvent.Changed changed || keys.IsOpen(changed.Key.Text))
            : coordinator.WatchAsync(new RegisterKey(target), EventStream.ReadPosition(request), stop);
        return LastAsync(() => watches.CountAsync(
            caller, isPrefix, () => EventStream.SendAsync(context, events, withIds: !isPrefix, MayRead, stop)));

        bool MayRead() => access.Identify(context, count: false).May(AccessRights.Read, target);
    });

    public Task HandleLockAsync(HttpContext context, RegisterPath path) => TranslateAsync(context, stop =>
    {
        var name = path.EscapedKey is [_, ..] ? path.ToKey().Text : throw new BadRequestException("Use /locks/{name}.");
        RequestBody.RefuseAny(context.Request, "Send the settings of the lock as parameters.");
        return context.Request.Method switch
        {
            "GET" => ShowAsync(context, name, stop),
            "POST" when QueryReader.Text(context.Request, "wait") is null or "0" => AcquireAsync(context, name, stop),
            "POST" => LastAsync(() => AcquireAsync(context, name, stop)),
            "PUT" => UseLeaseAsync(context, name, lease => coordinator.Leases.RenewAsync(name, lease, default)),
            "DELETE" when QueryReader.Flag(context.Request, "force") => ForceAsync(context, name),
            "DELETE" => UseLeaseAsync(context, name, lease => ReleaseAsync(context, name, lease)),
            _ => Answers.NotAllowedAsync(context, "GET, POST, PUT, DELETE"),
        };
    });

    private async Task ShowAsync(HttpContext context, string name, CancellationToken stop)
    {
        QueryReader.Allow(context.Request);
        Admit(context, AccessRights.Read, CoordinationKeys.OfLock(name).Text);
        var entries = await coordinator.ReadLockAsync(name, stop);
        await Answers.WriteAsync(context, StatusCodes.Status200OK, new { entries });
    }

    private async Task AcquireAsync(HttpContext context, string name, CancellationToken stop)
    {
        var request = context.Request;
        QueryReader.Allow(request, "wait", "duration", "holders", "value");
        var caller = Admit(context, AccessRights.Write, CoordinationKeys.OfLock(name).Text);
        var wait = TimeSpan.FromSeconds(QueryReader.Number(request, "wait", absent: 0, min: 0, WaitSecondsMax));
        var duration = QueryReader.Number(request, "duration", absent: 10, min: 1, TimeSpan.SecondsPerDay);
        var terms = SessionRecord.Of(caller.Name ?? $"{caller.Remote}", TimeSpan.FromSeconds(duration));
        var options = new LockOptions
        {
            HoldersMax = (int)QueryReader.Number(request, "holders", absent: 1, min: 1, LockOptions.Shared.HoldersMax),
            Value = QueryReader.Text(request, "value"),
        };
        var quota = QuotaOf(caller);
        if (!await quota.TryReserveAsync(stop))
        {
            await Answers.TooManyAsync(
                context, $"You have {host.HttpLeasesMax} leases from this silo. Release some, or raise HttpLeasesMax.");
            return;
        }

        (string Id, FencingToken? Token)? acquired = null;
        try
        {
            Audit(context, $"lock {name}");
            acquired = await coordinator.Leases.TryAcquireAsync(name, terms, options, wait, stop);
        }
        finally
        {
            quota.Settle(acquired?.Id);
        }

        await (acquired is var (lease, token)
            ? Answers.WriteAsync(
                context, StatusCodes.Status201Created, new { lease, token = token?.ToString(), duration })
            : RefuseAsync(
                context, StatusCodes.Status409Conflict, "held", $"Others hold lock '{name}', or wait for it."));
    }

    private async Task<bool> ReleaseAsync(HttpContext context, string name, string lease)
    {
        var wasHeld = await coordinator.Leases.ReleaseAsync(name, lease, default);
        if (wasHeld)
        {
            QuotaOf(HttpAccess.CallerOf(context)).Forget(lease);
        }

        return wasHeld;
    }

    private LeaseQuota QuotaOf(Caller caller) =>
        _quotas.GetOrAdd(caller.Name ?? "", _ => new LeaseQuota(coordinator.Hub.Process, host.HttpLeasesMax));

    private async Task UseLeaseAsync(HttpContext context, string name, Func<string, Task<bool>> tryAsync)
    {
        QueryReader.Allow(context.Request, "lease");
        Admit(context, AccessRights.Write, CoordinationKeys.OfLock(name).Text);
        var lease = QueryReader.Text(context.Request, "lease")
            ?? throw new BadRequestException("The parameter lease is missing. The answer to POST contains it.");
        Audit(context, $"{context.Request.Method} lease {lease} of lock {name}");
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        if (!await tryAsync(lease))
        {
            await RefuseAsync(
                context, StatusCodes.Status410Gone, "lost", "The lease was lost or released. Stop its work.");
        }
    }

    private async Task ForceAsync(HttpContext context, string name)
    {
        QueryReader.Allow(context.Request, "force");
        Admit(context, AccessRights.Write, CoordinationKeys.OfLock(name).Text).Demand(AccessRights.Admin);
        Audit(context, $"forced release of lock {name}");
        var entries = await coordinator.ForceReleaseAsync(name);
        await Answers.WriteAsync(context, StatusCodes.Status200OK, new { entries });
    }

    private Caller Admit(HttpContext context, AccessRights right, string key)
    {
        var caller = HttpAccess.CallerOf(context);
        caller.Demand(right, key);
        keys.Admit(key);
        return caller;
    }

    private void Audit(HttpContext context, string what)
    {
        if (!access.AdmitsAll)
        {
            audit.BeganJob(HttpAccess.CallerOf(context), what);
        }
    }

    /// <summary>
    /// Watches and waiters get only half of the connections, so that holders can still renew and release.
    /// </summary>
    private async Task LastAsync(Func<Task> handle)
    {
        var most = (host.HttpConnectionsMax + 1) / 2;
        try
        {
            await (Interlocked.Increment(ref _lasting) <= most ? handle() : throw new WatchLimitException(
                $"This silo already serves {most} watches and waiters. Use another one, or raise HttpConnectionsMax."));
        }
        finally
        {
            Interlocked.Decrement(ref _lasting);
        }
    }

    private static Task RefuseAsync(HttpContext context, int status, string error, string message) =>
        Answers.WriteAsync(context, status, new { error, message });

    private Task TranslateAsync(HttpContext context, Func<CancellationToken, Task> handle) =>
        Answers.TranslateAsync(context, async () =>
        {
            var stopping = lifetime.ApplicationStopping;
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping);
            try
            {
                await handle(stop.Token);
            }
            catch (Exception failure) when (!context.RequestAborted.IsCancellationRequested && failure is
                RegisterGrainException or OperationCanceledException or InvalidOperationException or FormatException)
            {
                await (failure switch
                {
                    _ when context.Response.HasStarted => Task.CompletedTask, // The caller connects again.
                    _ when EventStream.NeedsSuccess(context.Request) =>
                        EventStream.PostponeAsync(context, stop.IsCancellationRequested ? Stops : failure.Message),
                    WatchLimitException or LockQueueFullException => Answers.TooManyAsync(context, failure.Message),
                    OperationCanceledException => Answers.UnavailableAsync(context, Stops),
                    RegisterGrainException => Answers.UnavailableAsync(context, failure.Message),
                    _ => Answers.BadRequestAsync(context, failure.Message),
                });
            }
        });
}
