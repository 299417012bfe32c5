#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Tests;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.EventSourcing;
using Orleans.Journaling;
using Orleans.Storage;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streams.Tests;

public interface IUnlistedGrain : IGrainWithStringKey
{
    Task RemindAsync();

    Task RaiseAsync();
}

public interface IUnlistedValueGrain : IGrainWithStringKey
{
    Task WriteAsync();
}

[GenerateSerializer]
public sealed class UnlistedState
{
    [Id(0)]
    public int Events { get; set; }

    public void Apply(string raised) => Events += raised.Length;
}

public sealed class UnlistedGrain : JournaledGrain<UnlistedState, string>, IUnlistedGrain, IRemindable
{
    public Task RemindAsync() => this.RegisterOrUpdateReminder("daily", TimeSpan.FromDays(1), TimeSpan.FromDays(1));

    public Task RaiseAsync()
    {
        RaiseEvent("x");
        return ConfirmEvents();
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}

public sealed class UnlistedValueGrain(
    IDurableStateManager states, [FromKeyedServices("value")] IDurableValue<int> value) : Grain, IUnlistedValueGrain
{
    public async Task WriteAsync()
    {
        value.Value++;
        await states.WriteStateAsync(CancellationToken.None);
    }
}

/// <summary>
/// All replicas are in a grain storage that cannot list. The silo starts, and each feature that needs a listing says so
/// at its first call. A call that waited instead would end with a timeout, which does not name the remedy.
/// </summary>
public sealed class UnlistedReplicaTests
{
    private const string Remedy = "leave-grain-storage.md";

    [Fact]
    public async Task Registers_work_and_all_else_names_the_remedy()
    {
        using var scope = new TestScope();
        var host = await StartAsync(scope, silo => silo
            .UseCasPaxosReminders()
            .AddCasPaxosStreams(
                "events",
                static options => options.PublishTimeout = TimeSpan.FromMinutes(10),
                static orleans => orleans.ConfigureLifecycle(static stages => stages.Configure(
                    static options => options.InitStage = ServiceLifecycleStage.ApplicationServices + 2)))
            .AddCasPaxosLogConsistencyProviderAsDefault()
            .AddCasPaxosJournalStorage()
            .AddCasPaxosGrainStorageAsDefault(static options => options.ExpireAfter = TimeSpan.FromDays(1))
            .AddCasPaxos(options => options.BackupDirectory = scope.NewFolder()));
        var client = host.Services.GetRequiredService<IClusterClient>();
        var registers = host.Services.GetRequiredService<IRegisterClient>();
        (string Name, Func<Task> Call)[] calls =
        [
            ("listing", () => registers.ListAsync("")),
            ("reminder", client.GetGrain<IUnlistedGrain>("reminds").RemindAsync),
            ("event", client.GetGrain<IUnlistedGrain>("raises").RaiseAsync),
            ("durable value", client.GetGrain<IUnlistedValueGrain>("writes").WriteAsync),
            ("stream", () => client.GetStreamProvider("events").GetStream<int>("space", "key").OnNextAsync(1)),
            ("backup", () => host.Services.GetRequiredService<CasPaxosAdmin>()
                .BackupAsync(scope.PathOf("backup"))),
        ];

        var failures = await Task.WhenAll(calls.Select(async one => (one.Name, (await Record.ExceptionAsync(
            () => one.Call().WaitAsync(TimeSpan.FromSeconds(45))))?.Message)));
        Assert.All(failures, failure => Assert.True(
            failure.Message?.Contains(Remedy, StringComparison.Ordinal), $"{failure.Name}: {failure.Message}"));
        var removal = await Assert.ThrowsAsync<MemberRefusedException>(
            () => host.Services.GetRequiredService<IRegisterCluster>().BeginAsync(new MemberChange(Removed: 0)));
        var health = await Eventually.ReachedAsync(
            () => host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(),
            report => report.Status != HealthStatus.Unhealthy);

        Assert.IsType<Outcome.Applied>(await registers.IncrementAsync(new RegisterKey("a"), 1));
        Assert.Contains("grain storage cannot", removal.Message, StringComparison.Ordinal);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains(
            "do not work: backups, expiry, journals and streams, reminders.",
            health.Entries["caspaxos-ready"].Description,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Streams_that_start_before_the_storages_stop_the_start_with_the_remedy()
    {
        using var scope = new TestScope();

        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => StartAsync(scope, static silo => silo.AddCasPaxosStreams("events")));

        Assert.Contains(Remedy, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silo_without_such_features_is_healthy()
    {
        using var scope = new TestScope();
        var host = await StartAsync(scope, static silo => silo.AddCasPaxosGrainStorageAsDefault());

        var health = await Eventually.ReachedAsync(
            () => host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(),
            report => report.Status == HealthStatus.Healthy);

        Assert.DoesNotContain("features", health.Entries["caspaxos-ready"].Data.Keys);
    }

    private static async Task<TestSilo> StartAsync(TestScope scope, Action<ISiloBuilder> configure)
    {
        var slots = Enumerable.Range(0, 3).Select(
            slot => new CasPaxosSlotOptions { GrainStorage = $"{slot}", Incarnation = Guid.NewGuid() }).ToList();
        var cluster = await scope.StartClusterAsync(new()
        {
            Store = new TestStore.Given { NeedsInit = true },
            Configure = silo =>
            {
                slots.ForEach(slot => silo.Services.AddKeyedSingleton<IGrainStorage>(
                    slot.GrainStorage, new StorageSlotDouble()));
                silo.Services.AddHealthChecks().AddCasPaxos();
                configure(silo.AddCasPaxos(options => slots.ForEach(options.Slots.Add)));
            },
        });
        return cluster.Silo;
    }
}
