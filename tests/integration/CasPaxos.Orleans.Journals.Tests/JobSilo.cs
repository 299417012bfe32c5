#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Collections.Concurrent;
using CasPaxos.Changes;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Journals.Tests;

/// <summary>A cluster of one silo with jobs, whose requests a test can hold up.</summary>
internal sealed class JobSilo(IRegisterClient registers, string cluster)
    : DelegatingRegisterClient(registers), IAsyncDisposable
{
    private readonly TaskCompletionSource _paused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile LogState? _pausesAtTakeoverOf;
    private TestSilo _silo = null!;

    /// <summary>The jobs that have run. If it is null, jobs fail and are tried again every second.</summary>
    public ConcurrentQueue<string>? Done { get; init; }

    public ErrorLog Log { get; } = new();

    private ILocalDurableJobManager Jobs => _silo.Get<ILocalDurableJobManager>();

    public async Task<JobSilo> StartAsync()
    {
        _silo = await JournalSilos.StartSiloAsync(this, silo =>
        {
            silo.Services.AddSingleton(_ => Done!).AddSingleton<ILoggerProvider>(Log);
            silo.Configure<ClusterOptions>(ids => ids.ClusterId = cluster);
            silo.UseCasPaxosDurableJobs().Configure<DurableJobsOptions>(options =>
            {
                options.ShardDuration = TimeSpan.FromDays(36_500); // So that the test never meets its end.
                options.ShouldRetry = (_, _) => DateTimeOffset.UtcNow.AddSeconds(1);
            });
        });
        return this;
    }

    public Task<DurableJob> ScheduleAsync(string name, bool isDue = false) => Jobs.ScheduleJobAsync(
        new()
        {
            Target = _silo.Client.GetGrain<IErrandGrain>("errands").GetGrainId(),
            JobName = name,
            DueTime = DateTimeOffset.UtcNow.AddDays(isDue ? 0 : 1),
        },
        default);

    /// <summary>Waits until this silo has the shard of a job, and has removed the job from it.</summary>
    public Task CancelAsync(DurableJob job) => Eventually.ReachedAsync(
        async () =>
        {
            var isCancelled = false;
            var failure = await Record.ExceptionAsync(async () => isCancelled = await Jobs.CancelAsync(job, default));
            return failure?.Message ?? $"{isCancelled}";
        },
        static outcome => outcome == bool.TrueString);

    /// <summary>Holds up all requests, and lets the other clusters know without their wait of 20 s.</summary>
    public async Task PauseAsync()
    {
        _paused.TrySetResult();
        await foreach (var pulse in Inner.ListAllAsync($"{ReservedKeys.Membership}s/$jobs/"))
        {
            await Inner.ExecuteAsync(pulse.Key, new(new(Guid.NewGuid()), new Change.Delete(null)), timeout: null);
        }
    }

    /// <summary>Pauses right before the request that would give the log a new writer.</summary>
    public async Task PauseAtTakeoverAsync(LogState log)
    {
        _pausesAtTakeoverOf = log;
        await _paused.Task;
        await PauseAsync();
    }

    public void Resume() => _resumed.TrySetResult();

    public async ValueTask DisposeAsync()
    {
        Resume();
        await _silo.DisposeAsync();
    }

    public override async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        if (_pausesAtTakeoverOf is { } log && key == LogKeys.Of(log.Name)
            && operation.Change is Change.CompareAndSwap swap
            && LogRootFormat.Decode(swap.Payload).Writer != log.Root.Writer)
        {
            _paused.TrySetResult();
        }

        await (_paused.Task.IsCompleted ? _resumed.Task : Task.CompletedTask);
        return await Inner.ExecuteAsync(key, operation, timeout, cancellationToken);
    }

    public override async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        await (_paused.Task.IsCompleted ? _resumed.Task : Task.CompletedTask);
        return await Inner.ListAsync(query, cancellationToken);
    }
}
