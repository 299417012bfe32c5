using System.Net;
using CasPaxos.Orleans.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Storage;
using StackExchange.Redis;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The program of the application that moves in. <see cref="Release"/> chooses its version.</summary>
internal static class MovingSilo
{
    public const string Release = "Chaos:Release";

    /// <summary>The release that knows only the old server. The next ones have the names of the phases.</summary>
    public const string Old = "Old";

    /// <summary>The release that has its membership in registers too.</summary>
    public const string Alone = "Alone";

    private const string Npgsql = "Npgsql";

    public static bool IsAskedFor => Environment.GetEnvironmentVariable("Chaos__Release") is not null;

    public static async Task<int> RunAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning).AddSimpleConsole(log => log.TimestampFormat = "HH:mm:ss ");
        builder.UseOrleans(Configure);
        var app = builder.Build();
        var grains = app.Services.GetRequiredService<IGrainFactory>();
        IDiaryGrain Diary(string key) => grains.GetGrain<IDiaryGrain>(key);
        app.MapGet("/health/ready", () => "ready");
        app.MapPost("/grain/{key}/{verb}/{text}", (string key, string verb, string text) =>
            AnswerAsync(() => Diary(key).ApplyAsync(verb, text)));
        app.MapPost("/twin/{key}/{verb}/{text}", (string key, string verb, string text) =>
            AnswerAsync(() => ActAsTwinAsync(app.Services, Diary(key).GetGrainId(), verb, text)));
        app.MapPost("/remind/{key}/{name}/{isWanted}", (string key, string name, bool isWanted) =>
            Diary(key).RemindAsync(name, isWanted));
        app.MapPost("/reminders/{key}", (string key) => Diary(key).ListRemindersAsync());
        app.MapPost("/reminded/{key}", async (string key) => $"{await Diary(key).WasRemindedAsync()}");
        app.MapPost("/copy/{count}", (int count) => app.Services.GetRequiredService<IGrainStateMover>()
            .CopyAsync<Diary>(
                "diaries",
                Chaos.Diary.Name,
                Enumerable.Range(0, count).Select(i => Diary(MoveLoad.KeyOf(i)).GetGrainId()).ToAsyncEnumerable()));
        app.MapPost("/list", async () => string.Join('\n', await app.Services.GetRequiredService<IGrainStateLister>()
            .ListAsync<Diary>(new GrainStateQuery(typeof(IDiaryGrain), Chaos.Diary.Name))
            .Select(static one => $"{one.GrainId.Key}={one.State.Text}")
            .ToListAsync()));
        await app.RunAsync(builder.Configuration["Silo:HttpUrl"]);
        return 0;
    }

    private static void Configure(ISiloBuilder silo)
    {
        var settings = silo.Configuration;
        var (release, cluster) = (settings[Release]!, settings.GetSection("CasPaxos:Cluster"));
        silo.ConfigureEndpoints(IPAddress.Loopback, settings.GetValue<int>("Silo:SiloPort"), gatewayPort: 0)
            .Configure<ReminderOptions>(reminders => reminders.MinimumReminderPeriod = DiaryGrain.Period)
            .Configure(Application.Defaults.Or<SiloMessagingOptions>(
                messaging => messaging.ResponseTimeout = TimeSpan.FromSeconds(10)));
        if (release == Alone)
        {
            silo.UseCasPaxosCluster(cluster);
            return;
        }

        var phase = release == Old ? MovePhase.None : Enum.Parse<MovePhase>(release);
        var storage = release == Old ? "Default" : phase is MovePhase.Prepare or MovePhase.Move ? "old" : null;
        UseOldServer(silo, settings["Postgres"], settings["Redis"], storage);
        if (release != Old)
        {
            silo.UseCasPaxosNodes(cluster)
                .UseCasPaxosReminders(reminders => reminders.MovePhase = phase)
                .AddCasPaxosGrainStorageAsDefault(states =>
                    (states.MovePhase, states.MoveFrom, states.DeleteStateOnClear) =
                    (phase, storage, !Application.Defaults.AreKept));
        }
    }

    /// <summary>Adds the membership. If there is a name for the storage, also adds it and the reminders.</summary>
    private static void UseOldServer(ISiloBuilder silo, string? postgres, string? redis, string? storage)
    {
        if (postgres is not null)
        {
            silo.UseAdoNetClustering(one => (one.Invariant, one.ConnectionString) = (Npgsql, postgres));
            _ = storage is null ? silo : silo
                .UseAdoNetReminderService(one => (one.Invariant, one.ConnectionString) = (Npgsql, postgres))
                .AddAdoNetGrainStorage(storage, one => (one.Invariant, one.ConnectionString) = (Npgsql, postgres));
        }
        else
        {
            // The states have a database of their own, so that the run can empty it.
            var states = ConfigurationOptions.Parse($"{redis},defaultDatabase=1,syncTimeout=30000");
            silo.UseRedisClustering($"{redis},syncTimeout=30000");
            _ = storage is null ? silo : silo
                .UseRedisReminderService(one => one.ConfigurationOptions = states)
                .AddRedisGrainStorage(storage, one => one.ConfigurationOptions = states);
        }
    }

    /// <summary>Uses the storage as a second activation of the grain would.</summary>
    private static async Task<string> ActAsTwinAsync(IServiceProvider services, GrainId grain, string verb, string text)
    {
        var (storage, state) = (services.GetRequiredService<IGrainStorage>(), new GrainState<Diary>(new()));
        await storage.ReadStateAsync(Diary.Name, grain, state);
        return await Diary.ApplyAsync(verb, text, () => (state.State!, state.RecordExists), step => step switch
        {
            "write" => storage.WriteStateAsync(Diary.Name, grain, state),
            "clear" => storage.ClearStateAsync(Diary.Name, grain, state),
            _ => Task.CompletedTask,
        });
    }

    private static async Task<IResult> AnswerAsync(Func<Task<string>> call)
    {
        try
        {
            return Results.Text(await call());
        }
        catch (InconsistentStateException)
        {
            return Results.Conflict();
        }
    }
}
