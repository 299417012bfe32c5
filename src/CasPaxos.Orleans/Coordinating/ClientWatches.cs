using CasPaxos.Coordination;
using CasPaxos.Coordination.Watches;
using CasPaxos.Locks;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Wire;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Coordinating;

/// <summary>Serves the watches of callers from outside, and limits them. Their rights are already checked.</summary>
internal sealed class ClientWatches(Coordinator coordinator, ClientKeys keys, IOptions<CasPaxosOptions> options)
{
    private readonly Dictionary<(string?, object, bool), int> _counts = [];

    /// <summary>Counts a watch of a caller while it runs.</summary>
    /// <exception cref="WatchLimitException">The caller has too many.</exception>
    public async Task CountAsync(Caller caller, bool isPrefix, Func<Task> watch)
    {
        var most = isPrefix ? WatchHub.PrefixesMax / 4 : options.Value.Coordination.WatchesMax / 10;
        var who = (caller.Name, caller.Remote, isPrefix);
        try
        {
            await (Add(who, 1) <= most ? watch() : throw new WatchLimitException(
                $"One caller may watch {most} {(isPrefix ? "prefixes" : "registers")} at one silo. End some watches."));
        }
        finally
        {
            Add(who, -1);
        }
    }

    /// <summary>See <see cref="IRegisterServiceGrain.WatchAsync"/>.</summary>
    public async Task<WatchAnswer> AnswerAsync(Caller caller, WatchRequest request)
    {
        var answer = new WatchAnswer([], request.After);
        try
        {
            await CountAsync(caller, request.IsPrefix, async () => answer = await WaitAsync(request) ?? answer);
            return answer;
        }
        catch (WatchLimitException limit)
        {
            return answer with { Limit = limit.Message };
        }
    }

    private async Task<WatchAnswer?> WaitAsync(WatchRequest request)
    {
        var (hub, wait) = (coordinator.Hub, OperationSender.Clamp(request.Wait, WatchRequest.WaitMax));
        using var reservation = hub.Admit();
        var key = request is { IsPrefix: true, Target: "" } ? default : new RegisterKey(request.Target);
        if (!request.IsPrefix)
        {
            return await NextAsync(key, request, until: hub.Process.Now + wait) is { } state
                ? new WatchAnswer([StateMessage.From(state)], ETagMessage.From(state.Position))
                : null;
        }

        var (series, number) = request.After ?? default;
        using var follower = hub.Follow(request.Target);
        var page = await follower.PollAsync(new Cursor(series, number), wait, default);
        return new WatchAnswer(
            [.. page.Items.Where(state => keys.IsOpen(state.Key.Text)).Select(StateMessage.From)],
            new ETagMessage(page.Next.Series, page.Next.Number),
            page.IsGap);
    }

    private async Task<ChosenState?> NextAsync(RegisterKey key, WatchRequest request, TimeSpan until)
    {
        var (hub, latest) = (coordinator.Hub, default(ChosenState));
        while (await hub.NextAsync(key, latest?.Position ?? request.After?.ToPosition(), until, default) is { } next)
        {
            latest = next;
            if (request.Entry is not { } id || hub.Process.Now >= until
                || LockQueue.TryRead(next.State)?.Any(entry => entry.Id == id && entry.GrantedAt is null) != true)
            {
                break;
            }
        }

        return latest;
    }

    private int Add((string?, object, bool) who, int change)
    {
        lock (_counts)
        {
            var count = _counts[who] = _counts.GetValueOrDefault(who) + change;
            return count == 0 && _counts.Remove(who) ? 0 : count;
        }
    }
}
