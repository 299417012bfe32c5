using CasPaxos.Changes;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Simulation.Queues;

/// <summary>
/// Skips and moves stuck consumers, and sometimes restores a list with an old request. It also judges each request that
/// a silo carries out: an operator must have made it for this failure, and a skip for this event.
/// </summary>
internal sealed class ModelOperator
{
    /// <summary>The seeds from here on have an operator.</summary>
    public const long FirstSeed = 1_000_000_000;

    private readonly EventQueue _events;
    private readonly QueueWorld _world;
    private readonly QueueJudge _judge;
    private readonly RegisterStore _store;
    private readonly bool _acceptsLoss;
    private readonly HashSet<RegisterKey> _withRequest = [];
    private readonly List<(string Attempt, ConsumerRequest Request, bool IsForward, long Time)> _requests = [];

    public ModelOperator(EventQueue events, QueueWorld world, QueueJudge judge, RegisterStore store)
    {
        (_events, _world, _judge, _store) = (events, world, judge, store);
        _acceptsLoss = world.Random.Chance(0.3);
        store.Changed += TakeChange;
    }

    public async Task RunAsync(StuckCatalog catalog, TimeProvider time, long until)
    {
        while (_events.Now < until)
        {
            await _world.PauseAsync(time, 1.5);
            try
            {
                await foreach (var stuck in catalog.ListAsync(QueueWorld.Name.Provider, CancellationToken.None))
                {
                    await (_world.Random.Chance(0.6)
                        ? catalog.SkipAsync(stuck.Name, CancellationToken.None)
                        : catalog.MoveAsync(stuck.Name, DrawPosition(stuck), _acceptsLoss, CancellationToken.None));
                }
            }
            catch (Exception failure)
                when (failure is LogException or TimeoutException or InvalidOperationException or ArgumentException)
            {
                // The request was refused, or its outcome is unknown.
            }
        }
    }

    /// <summary>Called when a silo has answered its agent in the place of a consumer.</summary>
    public void TakeAnswer(ModelConsumer consumer, Attempt attempt, ConsumerRequest request)
    {
        var seen = _requests.FindLast(one => one.Request == request && (request.IsSkip
            ? one.Attempt == $"{attempt}"
            : one.Attempt.StartsWith($"{attempt.Failure}/{attempt.History}/", StringComparison.Ordinal)));
        _judge.Require(seen.Attempt is not null, $"'{request}' is carried out for a failure that no operator saw");
        if (seen.IsForward && _acceptsLoss && _judge.OwedFrom.TryGetValue(consumer, out var from))
        {
            _judge.OwedFrom[consumer] = Math.Max(from, seen.Time);
        }
    }

    private string DrawPosition(StoredStuck stuck) =>
        _world.Random.Pick([StuckCatalog.End, StuckCatalog.End, StuckCatalog.Oldest, $"{stuck.Position}"]);

    /// <summary>Reads requests from the registers, because an operator's call may time out and still count.</summary>
    private void TakeChange(RegisterKey key, Snapshot state)
    {
        if (!key.Text.StartsWith(LogKeys.Prefix + StuckName.All, StringComparison.Ordinal))
        {
            return;
        }

        var stuck = state.Exists ? new StoredStuck(default, new LogState(LogRootFormat.Decode(state.Payload))) : null;
        if (stuck?.Request is not { } request)
        {
            _withRequest.Remove(key);
        }
        else if (_withRequest.Add(key))
        {
            _requests.Add((stuck.Consumer, request, !request.IsSkip && request.Index > stuck.Position, _events.Now));
            if (_world.Random.Chance(0.3))
            {
                _events.After(_world.Random.NextInt64(5 * TimeSpan.TicksPerSecond), () => Restore(key, state));
            }
        }
    }

    private void Restore(RegisterKey key, Snapshot saved)
    {
        _withRequest.Add(key); // It is no new request.
        var root = WriterRules.Renew(LogRootFormat.Decode(saved.Payload), _world.Random.NextGuid());
        _store.Execute(key, new Change.Put(LogRootFormat.Encode(root)));
    }
}
