using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Parity.Tests;

/// <summary>Reminders and timers, also of grain classes that only some silos have.</summary>
public abstract class ClockTests(SharedCluster shared)
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Fact]
    public async Task A_reminder_that_is_updated_ticks_repeatedly_and_outlives_the_activation()
    {
        var clock = (await shared.GetAsync()).Client.GetGrain<IClockGrain>(Cluster.NewKey());
        await clock.RemindAsync("later", Day, Day);
        await clock.RemindAsync("soon", Day, Day);

        await clock.RemindAsync("soon", TimeSpan.Zero, Second);
        await Cluster.ReactivateAsync(clock);

        var before = (await clock.TicksAsync()).Length;
        var ticks = await Eventually.ReachedAsync(clock.TicksAsync, seen => seen.Length >= Math.Max(2, before + 1));
        Assert.Equal(["soon"], ticks.Distinct());
        await clock.ForgetAsync("soon");
        Assert.Equal(["later"], await clock.RemindersAsync());
    }

    [Fact]
    public async Task Reminders_with_any_names_are_listed_and_removed()
    {
        var clock = (await shared.GetAsync()).Client.GetGrain<IClockGrain>($"{Cluster.NewKey()}/ä 🍐");
        string[] names = ["A", "a", "a ", "a%2Fb", "a/b", "it's", new('語', 150), "🍐"];

        await Task.WhenAll(names.Select(name => clock.RemindAsync(name, Day, Day)));
        Assert.Equal(names, await clock.RemindersAsync());

        await Task.WhenAll(names[1..].Select(clock.ForgetAsync));
        Assert.Equal(names[..1], await clock.RemindersAsync());
    }

    [Fact]
    public async Task A_thousand_ranges_of_reminders_are_read_at_once()
    {
        var cluster = await shared.GetAsync();
        var clock = cluster.Client.GetGrain<IClockGrain>(Cluster.NewKey());
        await clock.RemindAsync("found", Day, Day);
        var table = cluster.ServicesOf(0).GetRequiredService<IReminderTable>();
        var hash = clock.GetGrainId().GetUniformHashCode();

        var ranges = await Task.WhenAll(
            Enumerable.Range(1, 1000).Select(width => table.ReadRows(unchecked(hash - (uint)width), hash)));

        Assert.All(ranges, range => Assert.Contains(range.Reminders, row => row.GrainId == clock.GetGrainId()));
    }

    [Fact]
    public async Task A_timer_writes_the_state_at_each_tick()
    {
        var clock = (await shared.GetAsync()).Client.GetGrain<IClockGrain>(Cluster.NewKey());

        await clock.StartTimerAsync(3);

        await Eventually.ReachedAsync(clock.TicksAsync, ticks => ticks.Length >= 3);
        await Cluster.ReactivateAsync(clock);
        Assert.Equal(["timer", "timer", "timer"], await clock.TicksAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_class_that_only_some_silos_have_runs_there_with_states_and_reminders(bool inBackOffice)
    {
        var cluster = await shared.GetAsync();
        await Task.WhenAll(Enumerable.Range(0, 12).Select(async _ =>
        {
            IClock clock = inBackOffice
                ? cluster.Client.GetGrain<IBackOfficeGrain>(Cluster.NewKey())
                : cluster.Client.GetGrain<IFrontOfficeGrain>(Cluster.NewKey());

            // Orleans leaves out a tick whose time has passed during the registration, so one is not enough.
            await clock.RemindAsync("soon", Second, Second);

            await Eventually.ReachedAsync(clock.TicksAsync, ticks => ticks.Length > 0);
            await clock.ForgetAsync("soon");
            await Cluster.ReactivateAsync(clock);
            Assert.Equal(["soon"], (await clock.TicksAsync()).Distinct());
            Assert.Equal(inBackOffice, cluster.Addresses[Cluster.BackOffice].Equals(await clock.WhereAsync()));
        }));
    }

    [Collection(nameof(Nodes))]
    public sealed class OnNodes(Nodes nodes) : ClockTests(nodes);

    [Collection(nameof(Teams))]
    [Trait("Category", "Slow")]
    public sealed class OnTeams(Teams teams) : ClockTests(teams);

    [Collection(nameof(Databases))]
    [Trait("Category", "Slow")]
    public sealed class OnDatabases(Databases databases) : ClockTests(databases);

    [Collection(nameof(TextJsonNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithTextJson(TextJsonNodes nodes) : ClockTests(nodes);

    [Collection(nameof(BinaryNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithBinary(BinaryNodes nodes) : ClockTests(nodes);

    [Collection(nameof(AdoNet))]
    [Trait("Category", "Slow")]
    public sealed class OnAdoNet(AdoNet adoNet) : ClockTests(adoNet);
}
