#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Collections.Concurrent;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;
using Orleans.EventSourcing;
using Orleans.Journaling;
using Orleans.Journaling.Json;
using Orleans.Providers;

namespace CasPaxos.Parity.Tests;

/// <summary>The providers of event sourcing, durable collections and jobs.</summary>
internal static class Journals
{
    /// <summary>Orleans has no journals on ADO.NET. So the silos of a database share its storage in memory.</summary>
    private static readonly ConcurrentDictionary<string, VolatileJournalStorageProvider> InMemory = [];

    public static void AddJournals(this ISiloBuilder silo, string? database)
    {
        if (database is null)
        {
            silo.AddCasPaxosLogConsistencyProviderAsDefault().UseCasPaxosDurableJobs();
        }
        else
        {
            silo.AddLogStorageBasedLogConsistencyProviderAsDefault()
                .AddJournalStorage(
                    ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, _ => InMemory.GetOrAdd(database, _ => new()))
                .UseJsonJournalFormat(new DefaultJsonTypeInfoResolver())
                .UseJournaledDurableJobs();
        }

        silo.Configure<DurableJobsOptions>(jobs => jobs.ShouldRetry = (_, _) => DateTimeOffset.UtcNow.AddSeconds(1));
    }
}

public interface IDiaryGrain : IResident, IGrainWithStringKey
{
    /// <summary>Returns the confirmed and the tentative number of lines, before and after the confirmation.</summary>
    Task<List<(int Confirmed, int Tentative)>> WriteAsync(params string[] lines);

    Task<bool> TryWriteAsync(string line);

    /// <summary>Raises an event, and ends the activation without waiting for it.</summary>
    Task WriteAndLeaveAsync(string line);

    Task<List<string>> ReadAsync();

    Task<List<string>> EventsAsync(int from, int to);

    Task ClearAsync();
}

/// <summary>System.Text.Json stores the class of an event only if its base names it.</summary>
[GenerateSerializer, JsonDerivedType(typeof(Wrote), nameof(Wrote))]
public abstract record DiaryEvent;

[GenerateSerializer]
public sealed record Wrote([property: Id(0)] string Line) : DiaryEvent;

[GenerateSerializer]
public sealed class Diary
{
    [Id(0), JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
    public List<string> Lines { get; } = [];

    public void Apply(Wrote wrote) => Lines.Add(wrote.Line.Length > 0 ? wrote.Line : throw new FormatException());
}

public sealed class DiaryGrain : JournaledGrain<Diary, DiaryEvent>, IDiaryGrain
{
    private readonly Guid _activation = Guid.NewGuid();

    public async Task<List<(int Confirmed, int Tentative)>> WriteAsync(params string[] lines)
    {
        RaiseEvents(lines.Select(line => new Wrote(line)));
        var before = (State.Lines.Count, TentativeState.Lines.Count);
        await ConfirmEvents();
        return [before, (State.Lines.Count, TentativeState.Lines.Count)];
    }

    public Task<bool> TryWriteAsync(string line) => RaiseConditionalEvent(new Wrote(line));

    public Task WriteAndLeaveAsync(string line)
    {
        RaiseEvent(new Wrote(line));
        return DeactivateAsync();
    }

    public Task<List<string>> ReadAsync() => Task.FromResult<List<string>>([.. State.Lines]);

    public async Task<List<string>> EventsAsync(int from, int to) =>
        [.. (await RetrieveConfirmedEvents(from, to)).Cast<Wrote>().Select(wrote => wrote.Line)];

    public Task ClearAsync() => ClearLogAsync();

    public Task<SiloAddress> WhereAsync() => Task.FromResult(GrainContext.Address.SiloAddress!);

    public Task<Guid> ActivationAsync() => Task.FromResult(_activation);

    public Task DeactivateAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

public interface IChoreGrain : IResident, IGrainWithStringKey
{
    Task<DurableJob> ScheduleAsync(string name, TimeSpan delay);

    Task<bool> CancelAsync(DurableJob job);

    /// <summary>Until this call, jobs fail and are tried again.</summary>
    Task AllowAsync();

    Task<List<string>> DoneAsync();
}

/// <summary>Schedules jobs for itself, and keeps the names of those that have run in a durable collection.</summary>
public sealed class ChoreGrain(
    ILocalDurableJobManager jobs,
    IDurableStateManager states,
    [FromKeyedServices("allowed")] IDurableValue<bool> allowed,
    [FromKeyedServices("done")] IDurableSet<string> done) : Resident, IChoreGrain, IDurableJobHandler
{
    public Task<DurableJob> ScheduleAsync(string name, TimeSpan delay) => jobs.ScheduleJobAsync(
        new() { Target = this.GetGrainId(), JobName = name, DueTime = DateTimeOffset.UtcNow + delay },
        CancellationToken.None);

    public Task<bool> CancelAsync(DurableJob job) => jobs.CancelAsync(job, CancellationToken.None);

    public async Task AllowAsync()
    {
        allowed.Value = true;
        await states.WriteStateAsync(CancellationToken.None);
    }

    public Task<List<string>> DoneAsync() => Task.FromResult<List<string>>([.. done.Order()]);

    public async Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken)
    {
        done.Add(allowed.Value ? context.Job.Name : throw new InvalidOperationException("Not yet."));
        await states.WriteStateAsync(attemptCancellationToken);
    }
}
