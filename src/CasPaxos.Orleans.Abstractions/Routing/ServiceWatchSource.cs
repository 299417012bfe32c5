using CasPaxos.Coordination;
using CasPaxos.Coordination.Watches;
using CasPaxos.Orleans.Wire;

namespace CasPaxos.Orleans.Routing;

/// <summary>
/// Follows registers through the watches of a silo. It asks the silo that also gets the register's changes from
/// clients, because that one knows them first, and without a read.
/// </summary>
internal sealed class ServiceWatchSource(
    ProcessContext process, ServiceRoutes routes, GrainRegisterClientOptions options)
    : WatchSource(process), ITurnSource
{
    private int _targets;

    public override bool HasNotices => true;

    /// <summary>A short wait finds a dead silo soon. With many targets, a longer one limits the idle traffic.</summary>
    private TimeSpan Wait => TimeSpans.Min(
        TimeSpan.FromMilliseconds(400 + (5L * Volatile.Read(ref _targets))),
        TimeSpans.Min(WatchRequest.WaitMax, options.Timeout));

    public override async Task<ChosenState?> ReadAsync(
        RegisterKey key, bool mayWrite, CancellationToken cancellationToken) =>
        await AskAsync(new WatchRequest(key.Text, IsPrefix: false, After: null, Wait), cancellationToken)
            is { States: [var state] }
            ? state.ToState()
            : await base.ReadAsync(key, mayWrite: true, cancellationToken); // It finds a silo that has a quorum.

    public override async Task FollowAsync(WatchTarget target, WatchHub hub, CancellationToken until)
    {
        Interlocked.Increment(ref _targets);
        until.UnsafeRegister(_ => Interlocked.Decrement(ref _targets), state: null);
        for (var after = default(ETagMessage?); !until.IsCancellationRequested;)
        {
            if (await AskAsync(new WatchRequest(target.Text, target.IsPrefix, after, Wait), until) is not { } answer)
            {
                await Process.PauseAsync(ProcessContext.RetryDelay, until);
                continue;
            }

            after = answer.Next;
            Array.ForEach(answer.States, state => hub.TakeState(state.ToState()));
            if (answer.IsGap)
            {
                hub.Find(target)?.TakeGap();
            }
        }
    }

    public async Task<ChosenState?> WaitForTurnAsync(
        RegisterKey key, Position after, Guid entry, TimeSpan wait, CancellationToken cancellationToken)
    {
        var request = new WatchRequest(
            key.Text, IsPrefix: false, ETagMessage.From(after), OperationSender.Clamp(Wait, wait), entry);
        var answer = await AskAsync(request, cancellationToken);
        await Process.PauseAsync(answer is null ? ProcessContext.RetryDelay : default, cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();
        return answer is { States: [var state] } ? state.ToState() : null;
    }

    /// <returns>Null if two silos have not answered.</returns>
    private async Task<WatchAnswer?> AskAsync(WatchRequest request, CancellationToken cancellationToken)
    {
        CallerToken.Show(options.Token);
        var candidates = new RegisterRoutes(routes, StableHash.ComputeHash(request.Target));
        var grace = options.ResendAfter < options.Timeout ? options.ResendAfter : options.Timeout;
        for (var attempt = 1; attempt <= 2 && !cancellationToken.IsCancellationRequested; attempt++)
        {
            var route = candidates.Next();
            var call = OperationSender.Begin(() => route.WatchAsync(request));
            await ((Task)call)
                .WaitAsync(request.Wait + (attempt * grace), RunningTime.Of(Process.Time), cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompletedSuccessfully
                || call.Exception?.InnerException is UnauthorizedAccessException or FormatException)
            {
                return await call is { Limit: { } limit } ? throw new WatchLimitException(limit) : await call;
            }

            OperationSender.Forget(call);
            if (!cancellationToken.IsCancellationRequested)
            {
                route.Probe(); // If the silo is dead, later requests avoid it.
            }
        }

        return null;
    }
}
