using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.DurableJobs;
using Orleans.EventSourcing;
using Orleans.Journaling;
using Orleans.Streams;

#pragma warning disable ORLEANSEXP005

namespace CasPaxos.Console.Tests;

/// <summary>A rehearsal names the data of every provider that a build would no longer find.</summary>
public sealed class LostDataTests(GuestSilo silo) : IClassFixture<GuestSilo>
{
    [Fact]
    public async Task The_build_that_has_stored_everything_passes()
    {
        Assert.Equal("", await RehearseAsync(GuestSilo.AddProviders));
        Assert.True((await silo.Running.Services.RehearseCasPaxosAsync()).Passed);
    }

    [Fact]
    public async Task A_class_that_is_gone_leaves_the_data_of_each_provider()
    {
        using var build = silo.Build(With(guest: null));

        var report = await build.Services.RehearseCasPaxosAsync(new() { Backup = silo.Backup });

        Assert.Equal(
            ["It has durable collections", "It has jobs", "It has reminders", "It has subscriptions", "This build"],
            report.Findings.Where(one => one is { IsProblem: true, Name: "guest", Keys: ["guest/A"] })
                .Select(one => one.Reason.Split('.')[0].Split(" has no")[0]).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task So_does_a_class_without_the_handlers_and_names() => Assert.Equal(
        "Unclaimed guest.added, Unclaimed guest.items, Unclaimed guest.jobs, Unclaimed guest.reminders",
        await RehearseAsync(With(typeof(BareGuest))));

    [Theory]
    [InlineData(typeof(TextGuest))]
    [InlineData(typeof(GuidGuest))]
    [InlineData(typeof(CompoundGuest))]
    public async Task So_does_another_kind_of_key(Type guest) =>
        Assert.Contains("Unclaimed guest.key", await RehearseAsync(With(guest)), StringComparison.Ordinal);

    [Fact]
    public async Task So_do_providers_that_are_gone_or_replaced() => Assert.Equal(
        "Unclaimed guest, Unclaimed guest.jobs, Unclaimed guest.reminders, Unclaimed streams.news",
        await RehearseAsync(build => build.AddCasPaxosStreams("renamed").UseInMemoryReminderService()));

    [Fact]
    public async Task So_does_another_storage_of_subscriptions() => Assert.Equal(
        "Unclaimed streams.news",
        await RehearseAsync(build => GuestSilo.AddProviders(build.AddMemoryGrainStorage("PubSubStore"))));

    [Fact]
    public async Task What_stops_the_start_is_refused()
    {
        using var build = silo.Build(With(typeof(VersionedGuest)));

        var report = await build.Services.RehearseCasPaxosAsync(new() { Backup = silo.Backup });

        Assert.Contains("Refused: The silo would not start: Tally has a [StateVersion]", $"{report}");
        Assert.Equal(
            "Refused streams.news",
            await RehearseAsync(few => few.UseCasPaxosDurableJobs()
                .AddCasPaxosStreams("news", one => one.Queues = 1)));
    }

    private static Action<ISiloBuilder> With(Type? guest) => build => GuestSilo.AddProviders(build
        .ConfigureServices(services => services.PostConfigure<GrainTypeOptions>(grains =>
        {
            grains.Classes.Remove(typeof(GuestGrain));
            grains.Classes.UnionWith(guest is null ? [] : [guest]);
        })));

    /// <summary>Returns the problems, which a backup and the running cluster must show alike.</summary>
    private async Task<string> RehearseAsync(Action<ISiloBuilder> configure)
    {
        using var build = silo.Build(configure);
        var ofBackup = await ListAsync(new() { Backup = silo.Backup });
        Assert.Equal(ofBackup, await ListAsync(new() { Cluster = silo.Running.Get<IRegisterClient>() }));
        return ofBackup;

        async Task<string> ListAsync(RehearsalOptions options) => string.Join(
            ", ",
            (await build.Services.RehearseCasPaxosAsync(options)).Findings.Where(one => one.IsProblem)
                .Select(one => $"{one.Kind} {one.Name}").Distinct().Order(StringComparer.Ordinal));
    }

    // Orleans does not find private classes by itself.
    [GrainType("guest")]
    private sealed class BareGuest : Grain<List<string>>, IGrainWithIntegerKey;

    [GrainType("guest")]
    private sealed class TextGuest : Grain<List<string>>, IGrainWithStringKey;

    [GrainType("guest")]
    private sealed class GuidGuest : Grain<List<string>>, IGrainWithGuidKey;

    [GrainType("guest")]
    private sealed class CompoundGuest : Grain<List<string>>, IGrainWithIntegerCompoundKey;

    [GrainType("guest")]
    private sealed class VersionedGuest : JournaledGrain<Tally, string>, IGrainWithIntegerKey;

    [StateVersion(2)]
    private sealed class Tally;
}

/// <summary>A silo on which one grain has stored something in each provider.</summary>
public sealed class GuestSilo : IAsyncLifetime
{
    private readonly TestScope _scope = new();

    public TestSilo Running { get; private set; } = null!;

    public string Backup => _scope.PathOf("backup");

    public static void AddProviders(ISiloBuilder silo) =>
        silo.UseCasPaxosDurableJobs().AddCasPaxosStreams("news", options => options.Queues = 2);

    /// <summary>Returns a silo that is only rehearsed, and never started.</summary>
    public IHost Build(Action<ISiloBuilder> configure) =>
        new HostBuilder().UseOrleans(silo => configure(silo.UseCasPaxosLocalhostCluster(_scope.PathOf("unused"))))
            .Build();

    public async ValueTask InitializeAsync()
    {
        Running = await _scope.StartSiloAsync(AddProviders);
        await Running.Client.GetGrain<IGuestGrain>(10).StoreAsync();

        // The silo records the kinds of keys in the background.
        await Eventually.HoldsAsync(async () =>
        {
            File.Delete(Backup);
            await Running.Get<CasPaxosAdmin>().BackupAsync(Backup);
            return File.ReadLines(Backup).First().Contains("grainKeys", StringComparison.Ordinal);
        });
    }

    public ValueTask DisposeAsync() => _scope.DisposeAsync();
}

public interface IGuestGrain : IGrainWithIntegerKey
{
    Task StoreAsync();
}

public sealed class GuestGrain(
    [PersistentState("state")] IPersistentState<List<string>> state,
    [FromKeyedServices("items")] IDurableList<string> items,
    [FromKeyedServices("unused")] IDurableList<string> unused,
    IDurableStateManager collections,
    ILocalDurableJobManager jobs) : DurableGrain, IGuestGrain, IRemindable, IDurableJobHandler
{
    private readonly IDurableValue<int> _added = collections.GetOrAddValue<int>("added");

    public async Task StoreAsync()
    {
        items.Add("item");
        _added.Value = 1 + unused.Count;
        await Task.WhenAll(WriteStateAsync().AsTask(), state.WriteStateAsync());
        await this.RegisterOrUpdateReminder("pay", TimeSpan.FromDays(1), TimeSpan.FromDays(1));
        var due = DateTimeOffset.UtcNow.AddDays(1);
        await jobs.ScheduleJobAsync(new() { Target = this.GetGrainId(), JobName = "job", DueTime = due }, default);
        var stream = this.GetStreamProvider("news").GetStream<string>("club", "all");
        await stream.SubscribeAsync(static (string _, StreamSequenceToken? _) => Task.CompletedTask);
        await stream.OnNextAsync("event");
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        Task.CompletedTask;
}
