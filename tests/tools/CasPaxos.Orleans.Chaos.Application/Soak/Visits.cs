using System.Security.Cryptography;
using CasPaxos.Orleans.Storage;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>
/// Grains that are made and cleared, with a view of them and trimmed journals. The requests are "begin VISIT",
/// "end VISIT", "score GRAIN" and "rows".
/// </summary>
internal sealed class Visits : IFeature
{
    /// <summary>By default, each cleared state would leave a marker for good.</summary>
    public void Configure(ISiloBuilder silo) => silo
        .AddCasPaxosGrainStorageAsDefault(
            Defaults.Or<CasPaxosGrainStorageOptions>(static storage => storage.DeleteStateOnClear = true))
        .AddCasPaxosLogConsistencyProviderAsDefault(Defaults.Or<CasPaxosLogConsistencyOptions>(
            static logs => (logs.SnapshotEvents, logs.KeepEvents) = (20, 50)))
        .AddCasPaxosView<VisitDb>(Features.Visits, version: 1, static map => map.State<IVisitGrain, Visit, VisitRow>(
            "visit", static (id, visit) => [new($"{id.Key}", visit.Token.Length)]))
        .Configure<ReminderOptions>(static reminders => reminders.MinimumReminderPeriod = Timeouts.ReminderPeriod)
        .Services.Configure<CasPaxosOptions>(silo.Configuration.GetSection("Service"))
        .Configure<CasPaxosStreamOptions>(Features.Streams, Defaults.Or<CasPaxosStreamOptions>(
            static streams => streams.RetentionBytes = 64 * 1024));

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        if (words is not [var verb, var number])
        {
            var view = services.GetRequiredService<IGrainView<VisitDb>>();
            await view.CatchUpAsync();
            await using var db = await view.OpenAsync();
            return $"{await db.Set<VisitRow>().CountAsync()}";
        }

        var (grains, id) = (services.GetRequiredService<IGrainFactory>(), Features.Parse(number));
        return verb == "score"
            ? $"{await grains.GetGrain<IScoreGrain>(id).AddAsync()}"
            : $"{await grains.GetGrain<IVisitGrain>(id).SetAsync(isOpen: verb == "begin")}";
    }
}

public sealed record Visit(string Token);

public sealed record VisitRow(string Id, int Length);

public sealed class VisitDb(DbContextOptions<VisitDb> options) : DbContext(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddCasPaxos(typeof(VisitRow));
}

public interface IVisitGrain : IGrainWithIntegerKey
{
    /// <returns>True if the visit was stored before.</returns>
    Task<bool> SetAsync(bool isOpen);
}

public sealed class VisitGrain([PersistentState("visit")] IPersistentState<Visit> visit) : Grain, IVisitGrain
{
    public async Task<bool> SetAsync(bool isOpen)
    {
        DeactivateOnIdle();
        var existed = visit.RecordExists;
        visit.State = new(RandomNumberGenerator.GetHexString(1000));
        await (isOpen ? visit.WriteStateAsync() : visit.ClearStateAsync());
        return existed;
    }
}

[GenerateSerializer]
public sealed class Score
{
    [Id(0)]
    public long Sum { get; set; }

    public void Apply(NumberAdded added) => Sum += added.Number;
}

public interface IScoreGrain : IGrainWithIntegerKey
{
    /// <returns>True if the state is the sum of all events.</returns>
    Task<bool> AddAsync();
}

public sealed class ScoreGrain : JournaledGrain<Score, NumberAdded>, IScoreGrain
{
    public async Task<bool> AddAsync()
    {
        RaiseEvent(new NumberAdded(1));
        await ConfirmEvents();
        return State.Sum == Version;
    }
}
