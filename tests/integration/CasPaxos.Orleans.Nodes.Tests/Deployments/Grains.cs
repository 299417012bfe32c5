#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.DurableJobs;
using Orleans.EventSourcing;
using Orleans.Journaling;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Nodes.Tests.Deployments;

public interface IChoreGrain : IGrainWithStringKey
{
    /// <summary>Schedules a job that is due now, and fails in every cluster but the one that is its name.</summary>
    Task<DurableJob> ScheduleAsync(string clusterId);

    Task<bool> CancelAsync(DurableJob job);

    Task RemindAsync(string name);

    Task<string> GetClusterIdAsync();
}

public sealed class ChoreGrain(IOptions<ClusterOptions> cluster) : Grain, IChoreGrain, IDurableJobHandler, IRemindable
{
    private ILocalDurableJobManager Jobs => ServiceProvider.GetRequiredService<ILocalDurableJobManager>();

    public Task<DurableJob> ScheduleAsync(string clusterId) => Jobs.ScheduleJobAsync(
        new() { Target = this.GetGrainId(), JobName = clusterId, DueTime = DateTimeOffset.UtcNow }, default);

    public Task<bool> CancelAsync(DurableJob job) => Jobs.CancelAsync(job, default);

    public Task RemindAsync(string name) => this.RegisterOrUpdateReminder(name, TimeSpan.Zero, TimeSpan.FromSeconds(1));

    public Task<string> GetClusterIdAsync() => Task.FromResult(cluster.Value.ClusterId);

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        context.Job.Name == cluster.Value.ClusterId
            ? ReceiveReminder(context.Job.Name, default)
            : throw new InvalidOperationException("The job stays pending.");

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        ServiceProvider.GetRequiredService<ConcurrentQueue<string>>().Enqueue(reminderName);
        return Task.CompletedTask;
    }
}

public interface ITransactedGrain : IGrainWithStringKey
{
    /// <summary>Appends to the text, and returns all of it.</summary>
    [Transaction(TransactionOption.Create)]
    Task<string> AppendAsync(string text);
}

public sealed class TransactedGrain([TransactionalState("note")] ITransactionalState<Note> note)
    : Grain, ITransactedGrain
{
    public Task<string> AppendAsync(string text) => note.PerformUpdate(state => state.Text += text);
}

public interface IEventsGrain : IGrainWithStringKey
{
    /// <summary>Appends to the text, and returns all of it.</summary>
    Task<string> AppendAsync(string text);
}

public sealed class EventsGrain : JournaledGrain<Note, string>, IEventsGrain
{
    public async Task<string> AppendAsync(string text)
    {
        RaiseEvent(text);
        await ConfirmEvents();
        return State.Text;
    }

    protected override void TransitionState(Note state, string @event) => state.Text += @event;
}

public interface IListGrain : IGrainWithStringKey
{
    /// <summary>Appends to the text, and returns all of it.</summary>
    Task<string> AppendAsync(string text);
}

public sealed class ListGrain([FromKeyedServices("list")] IDurableList<string> list) : DurableGrain, IListGrain
{
    public async Task<string> AppendAsync(string text)
    {
        list.Add(text);
        await WriteStateAsync();
        return string.Concat(list);
    }
}
