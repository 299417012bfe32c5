using CasPaxos.Coordination;
using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Streaming;

namespace CasPaxos.Simulation.Queues;

/// <summary>Activates the shipped parts of a queue's grain on demand, and passes calls to them as it does.</summary>
internal sealed class ModelQueue(StreamHost host, QueueWorld world) : IQueueGrain
{
    private readonly QueueHistories _histories = new(host.Time, host.Reports);
    private readonly Signal _changed = new(host.Time);
    private readonly HashSet<StreamId> _subscribed = [];
    private Task<Activation>? _activation;

    public Task<ProviderLimits> DescribeAsync() => Task.FromResult(ProviderLimits.Of(host.Options));

    public async Task<AppendReply> AppendAsync(AppendRequest request)
    {
        var ((log, keeper), record) = (await ActivateAsync(), request.Records[0]);
        if (keeper.FindShortage(EventRecord.TryRead(record)!.Value.Stream, record.Length, 0) is { } shortage)
        {
            return new AppendReply(default, [new OrleansException(shortage)]);
        }

        await log.AppendAsync(request.Records);
        return new AppendReply(default, null);
    }

    public async Task<QueueProgress> GetProgressAsync() => (await ActivateAsync()).Keeper.Progress;

    public async Task<QueuePage> ReadAsync(long from) => await (await ActivateAsync()).Log.ReadAsync(from);

    public async Task<QueuePage> PollAsync(long from)
    {
        var (log, keeper) = await ActivateAsync();
        if (from >= log.State.Next && _subscribed.Count == 0)
        {
            await _changed.WaitAsync(_changed.Count, TimeSpan.FromSeconds(2), CancellationToken.None);
        }

        var page = await log.ReadAsync(from);
        var progress = keeper.Progress;
        page = page with { Subscribed = [.. _subscribed], Delivered = progress.Delivered, Passed = progress.Passed };
        _subscribed.Clear();
        return page;
    }

    public async Task ReportAsync(QueueProgress progress, bool isLast)
    {
        var keeper = (await ActivateAsync()).Keeper;
        await keeper.AdvanceAsync(progress);
        await (isLast ? keeper.StoreAsync(CancellationToken.None) : Task.CompletedTask);
    }

    public async Task BuryAsync(long number, byte[] record, string consumer, string error) =>
        await (await ActivateAsync()).Keeper.BuryAsync(number, record, consumer, error);

    public Task SubscribedAsync(StreamId stream)
    {
        _subscribed.Add(stream);
        _changed.Raise();
        return Task.CompletedTask;
    }

    private async Task<Activation> ActivateAsync()
    {
        await world.PauseAsync(host.Time, world.Random.Chance(world.Faults) ? 2 : 0.002);
        return await (_activation = _activation is { IsFaulted: false } ? _activation : OpenAsync());
    }

    private async Task<Activation> OpenAsync()
    {
        var writer = await host.Logs.GetLog(QueueWorld.Name.Log).TakeOverAsync();
        var state = await _histories.ConfirmAsync(QueueWorld.Name, writer, CancellationToken.None);
        var log = new QueueLog(writer, state, _changed, host.Time);
        var keeper = new QueueKeeper(host, new StoredQueue(QueueWorld.Name, state), log);
        await keeper.OpenAsync();
        world.Watch(MaintainAsync(log, keeper));
        return new Activation(log, keeper);
    }

    private async Task MaintainAsync(QueueLog log, QueueKeeper keeper)
    {
        for (var tick = 1; log.Failure is null; tick++)
        {
            try
            {
                await world.PauseAsync(host.Time, 1);
                if (tick % 5 == 0 && !await keeper.RefreshAsync(CancellationToken.None))
                {
                    break;
                }

                await keeper.StoreAsync(CancellationToken.None);
                await keeper.TrimAsync(CancellationToken.None);
            }
            catch (Exception failure) when (failure is LogException || failure == log.Failure)
            {
                // The next tick tries again.
            }
        }

        _histories.Remember(QueueWorld.Name, log.State);
        _activation = null;
    }

    private sealed record Activation(QueueLog Log, QueueKeeper Keeper);
}
