using CasPaxos.Checker;
using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;

namespace CasPaxos.EndToEnd.Tests;

/// <summary>
/// Clients are under load while one of three real servers has a fault. No operation fails, and the checker finds the
/// whole history linearizable. In the timing campaign, no operation may take a second.
/// </summary>
[Trait("Category", "Slow")]
[Trait("Category", "Timing")]
public sealed class FaultTests(ITestOutputHelper output)
{
    /// <summary>Outlasts a stall of the machine. The limits of phases keep their defaults.</summary>
    private static readonly RegisterClientOptions LongTimeout = new() { Timeout = TimeSpan.FromMinutes(2) };

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(1);

    /// <summary>Longest time of an operation without any fault, on a machine that is not busy.</summary>
    private static readonly TimeSpan Ordinary = TimeSpan.FromMilliseconds(200);

    [Fact]
    public Task A_server_is_stopped_and_started_again() => UnderLoadAsync(
        server => server.StopAsync(), server => server.RestartAsync());

    [Fact]
    public Task A_server_is_killed_with_9_and_started_again() => UnderLoadAsync(
        server => server.KillAsync(), server => server.RestartAsync());

    [Fact] // T-O7
    public Task A_server_is_paused_and_resumed() => UnderLoadAsync(
        server => server.PauseAsync(), server => server.ResumeAsync());

    [Fact]
    public Task A_server_has_no_room_on_its_disk_and_gets_some() => UnderLoadAsync(
        server => server.FillDiskAsync(), server => server.FreeDiskAsync(), smallDisk: true);

    [Fact]
    public async Task One_server_after_the_other_is_killed_and_started_again()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var cluster = await PostgresTestCluster.StartAsync();
        await using var clients = await TestClients.OpenAsync(cluster, 3, LongTimeout);
        var load = new MixedLoad(clients.Clients, registers: 60, workers: 12, seed: 5);

        await using var stalls = new MachineStalls();
        using var stop = new CancellationTokenSource();
        var running = load.RunAsync(stop.Token);
        var pace = await WarmUpAsync(load.Meter);
        foreach (var server in cluster.Servers)
        {
            await Task.Delay(700);
            await server.KillAsync();
            await Task.Delay(700);
            await server.RestartAsync();
            await Task.Delay(1000); // Clients need less time to find that the server is back.
        }

        await stop.CancelAsync();
        await running;

        AssertGood(load.Meter, stalls, pace);
    }

    [Fact]
    public async Task With_every_server_up_deleting_and_erasing_go_on_under_load()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var cluster = await PostgresTestCluster.StartAsync();
        await using var clients = await TestClients.OpenAsync(cluster, 3, LongTimeout);
        var load = new MixedLoad(clients.Clients, registers: 30, workers: 12, seed: 6);
        var erased = 0L;

        await using var stalls = new MachineStalls();
        using var stop = new CancellationTokenSource();
        var running = load.RunAsync(stop.Token);
        var pace = await WarmUpAsync(load.Meter);
        var erasing = clients.Clients[0].EraseInBackgroundAsync(
            TimeSpan.FromSeconds(1), // Longer than any retry, unless the machine is busy.
            TimeSpan.FromMilliseconds(20),
            counts => Interlocked.Add(ref erased, counts.Erased),
            stop.Token);
        await Task.Delay(6000);
        await stop.CancelAsync();
        await Task.WhenAll(running, erasing);

        output.WriteLine($"{Interlocked.Read(ref erased)} registers erased");
        AssertGood(load.Meter, stalls, pace, mayOutliveTombstones: true);
    }

    private async Task UnderLoadAsync(
        Func<PostgresServer, Task> hurt, Func<PostgresServer, Task> heal, bool smallDisk = false)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var server = new PostgresServerOptions { SizeLimit = smallDisk ? 256L * 1024 * 1024 : null };
        await using var cluster = await StartOrSkipAsync(server);
        await using var clients = await TestClients.OpenAsync(cluster, 3, LongTimeout);
        var load = new MixedLoad(clients.Clients, registers: 60, workers: 12, seed: 4);
        var victim = cluster.Servers[2];

        await using var stalls = new MachineStalls();
        using var stop = new CancellationTokenSource();
        var running = load.RunAsync(stop.Token);
        var pace = await WarmUpAsync(load.Meter);
        await hurt(victim);
        await Task.Delay(2500);
        await heal(victim);
        await Task.Delay(1500);
        await stop.CancelAsync();
        await running;

        AssertGood(load.Meter, stalls, pace);
    }

    /// <summary>Starts the servers. Skips the test if it may not mount a disk of limited size.</summary>
    private static async Task<PostgresTestCluster> StartOrSkipAsync(PostgresServerOptions server)
    {
        try
        {
            return await PostgresTestCluster.StartAsync(server: server);
        }
        catch (NotSupportedException failure)
        {
            Assert.Skip(failure.Message);
            throw;
        }
    }

    /// <summary>
    /// Waits until the process has compiled its code and opened its connections. This time must not count as the effect
    /// of a fault.
    /// </summary>
    /// <returns>How many times slower than usual the machine is before the fault.</returns>
    private static async Task<double> WarmUpAsync(LoadMeter meter)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        while (meter.Figures.Succeeded < 500)
        {
            await Task.Delay(20, limit.Token);
        }

        meter.TakeGaps();
        await Task.Delay(500);
        meter.TakeLatencies();
        return Math.Max(1, meter.TakeGaps().OfOneKey / Ordinary);
    }

    private void AssertGood(LoadMeter meter, MachineStalls stalls, double pace, bool mayOutliveTombstones = false)
    {
        var figures = meter.Figures;
        var gaps = meter.TakeGaps();
        var limit = (Limit * pace) + stalls.Excess;
        var latencies = meter.TakeLatencies();
        output.WriteLine(
            $"{figures.Succeeded} operations, {figures.Failed} failed, {figures.Recovered} recovered; " +
            $"latency {LoadMeter.Percentile(latencies, 0.5):N1} ms median, " +
            $"{LoadMeter.Percentile(latencies, 1):N0} ms most; " +
            $"longest gap {gaps.Any.TotalMilliseconds:N0} ms, of one register " +
            $"{gaps.OfOneKey.TotalMilliseconds:N0} ms; " +
            $"the machine stalled for {stalls.Excess.TotalMilliseconds:N0} ms, and took {pace:N1} times as long as " +
            "one that has room");

        Assert.True(figures.Succeeded > 100, "the load did next to nothing");
        Timing.Require(figures.Failed == 0, string.Join('\n', meter.Failures));
        Assert.DoesNotContain(meter.Failures, failure =>
            !mayOutliveTombstones || !failure.Contains($"as {nameof(Outcome.Unknown)}", StringComparison.Ordinal));
        Timing.RequireBelow(gaps.OfOneKey, limit, $"The longest gap without a success on {gaps.Key}");
        Timing.RequireBelow(TimeSpan.FromMilliseconds(LoadMeter.Percentile(latencies, 1)), limit, "An operation");
        var verdict = LinearizabilityChecker.Check(meter.History);
        Assert.True(verdict is CheckResult.Linearizable, verdict.ToString());
    }
}
