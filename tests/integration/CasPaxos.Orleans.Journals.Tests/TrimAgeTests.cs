using System.Text;
using CasPaxos.Logs.Storage;
using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace CasPaxos.Orleans.Journals.Tests;

public sealed class TrimAgeTests
{
    [Fact]
    public async Task An_old_event_waits_for_an_eighth_of_the_age_and_a_grain_looks_as_seldom()
    {
        var registers = new ShiftedRegisters(new MemoryLogs().Registers);
        var log = registers.Open("log");
        var (state, at) = ((await log.AppendAsync(MemoryLogs.Batch("a", "b"))).State!, new EventPosition(2, 0, 0));
        var clock = new AgeClock(registers.Time, static () => Task.FromResult<DateTimeOffset?[]>([]));
        var trims = new Trims(log, new(null, TimeSpan.FromDays(8)), clock, new(NullLogger.Instance), default);

        registers.Shift = TimeSpan.FromDays(7.9);
        Assert.Null(await trims.FindAsync(state, at, entriesMin: 1));

        registers.Shift = TimeSpan.FromDays(8.5);
        Assert.False(trims.IsLookDue);
        Assert.Null(await trims.FindAsync(state, at, entriesMin: 3));
        Assert.Equal(2, await trims.FindAsync(state, at, entriesMin: 2));

        registers.Shift = TimeSpan.FromDays(9.6);
        Assert.True(trims.IsLookDue);
        Assert.Equal(2, await trims.FindAsync(state, at, entriesMin: 3));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Silos_on_nodes_trim_by_age_and_the_state_survives_a_restart_without_one_node()
    {
        var builder = new InProcessTestClusterBuilder(initialSilosCount: 2);
        await using var nodes = await builder.UseCasPaxosClusterAsync();
        builder.ConfigureSilo(static (_, silo) => silo.AddCasPaxosLogConsistencyProviderAsDefault(
            static options => (options.KeepEventsFor, options.KeepEvents) = (TimeSpan.FromDays(1), 10)));
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var services = cluster.Silos[0].ServiceProvider;
        var service = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
        var registers = new ShiftedRegisters(services.GetRequiredService<IRegisterClient>())
        {
            Shift = TimeSpan.FromDays(-2),
        };
        var log = registers.Open(GrainLogNames.EventsOf(service, Grain().GetGrainId()));
        await log.AppendAsync(ShiftedRegisters.Events(Tallies.Range(0, 1000)));

        await Grain().LookAsync();
        await Eventually.ReachedAsync(() => log.GetStateAsync(), static state => state!.First == 990);
        await nodes.StopNodeAsync(0);
        await nodes.RestartClusterAsync(cluster);

        Assert.Equal(Tallies.Range(0, 1000), (await Grain().LookAsync()).Numbers);
        var refusal = await Assert.ThrowsAsync<EventsTrimmedException>(() => Grain().RetrieveAsync(0, 1000));
        Assert.Equal(990, refusal.FirstVersion);

        ITallyGrain Grain() => cluster.Client.GetGrain<ITallyGrain>("t", typeof(DefaultTallyGrain).FullName);
    }
}

/// <summary>Registers as a process sees them whose clock shows another time.</summary>
internal sealed class ShiftedRegisters(IRegisterClient inner) : TimeProvider, IRegisterClient
{
    public TimeSpan Shift { get; set; }

    public TimeProvider Time => this;

    /// <summary>Returns events of a tally, as a silo stores them.</summary>
    public static LogBatch Events(int[] numbers) => new(
        [.. numbers.Select(static number => Encoding.UTF8.GetBytes($"\u0001{{\"Number\":{number}}}").AsMemory())]);

    public Log Open(string name)
    {
        var parts = new PartStore(inner, PartStore.Of(inner).Registers);
        var context = new LogContext(this, parts, new(), TaskScheduler.Default, Guid.NewGuid);
        return new LogClient(context, coordinator: null).GetLog(name);
    }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;

    public override long GetTimestamp() => base.GetTimestamp() + (long)(Shift.TotalSeconds * TimestampFrequency);

    public Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        inner.ExecuteAsync(key, operation, timeout, cancellationToken);

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        inner.ReadPossiblyStaleAsync(key, cancellationToken);

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        inner.ListAsync(query, cancellationToken);

    public Exception ToException(RegisterKey key, Outcome outcome) => inner.ToException(key, outcome);
}
