using CasPaxos.Orleans;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.TestingHost;
using static CasPaxos.Logs.Tests.Logs.MemoryLogs;

namespace CasPaxos.Logs.Tests.Logs;

/// <summary>Logs on nodes and on PostgreSQL, while a slot is down.</summary>
public sealed class RealStoreTests
{
    private static readonly LogOptions SmallSegments = new() { TailBytes = 1, Timeout = TimeSpan.FromMinutes(2) };

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_log_on_nodes_survives_a_stopped_node_and_a_restart_and_is_closed_to_clients()
    {
        var builder = new InProcessTestClusterBuilder(initialSilosCount: 2);
        await using var nodes = await builder.UseCasPaxosClusterAsync();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        await using (var logs = new LogClient(RegistersOf(0), SmallSegments))
        await using (var elsewhere = new LogClient(RegistersOf(1)))
        {
            var following = elsewhere.GetLog("log").FollowAsync(0).Take(62).Select(Text).ToListAsync().AsTask();
            await AppendAsync(logs.GetLog("log"), () => nodes.StopNodeAsync(2));
            Assert.Equal(Numbers(0, 62), await following.WaitAsync(TimeSpan.FromMinutes(3)));
        }

        await nodes.RestartClusterAsync(cluster);
        await nodes.StopNodeAsync(0);

        await using var later = new LogClient(RegistersOf(1), SmallSegments);
        await ReadAndTrimAsync(later.GetLog("log"), RegistersOf(1));
        await using var outside = new LogClient(cluster.Client.ServiceProvider.GetRequiredService<IRegisterClient>());
        var refusal = await Assert.ThrowsAsync<UnauthorizedAccessException>(() => outside.GetLog("log").DeleteAsync());
        Assert.Contains("ClientsMayUseReservedKeys", refusal.Message);
        Assert.Equal(ReservedKeys.Logs, LogKeys.Prefix);

        IRegisterClient RegistersOf(int silo) =>
            cluster.GetActiveSilos().ElementAt(silo).ServiceProvider.GetRequiredService<IRegisterClient>();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_log_on_PostgreSQL_survives_the_loss_of_one_server_after_another()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.StartAsync(server: new() { InMemory = true });
        await using var logs = new LogClient(RegistersOf(postgres), SmallSegments);
        await AppendAsync(logs.GetLog("log"), postgres.Servers[2].KillAsync);

        await postgres.Servers[2].RestartAsync();
        await postgres.Servers[0].KillAsync();

        await using var later = new LogClient(RegistersOf(postgres), SmallSegments);
        await ReadAndTrimAsync(later.GetLog("log"), RegistersOf(postgres));
        await postgres.Servers[1].KillAsync();
        await using var impatient = new LogClient(RegistersOf(postgres), new() { Timeout = TimeSpan.FromSeconds(0.3) });
        await Assert.ThrowsAsync<LogUnavailableException>(() => impatient.GetLog("log").AppendAsync(Batch("a")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Ten_thousand_segments_are_read_and_trimmed()
    {
        const int Segments = 10_000;
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.ShareAsync(slots: 1);
        var registers = RegistersOf(postgres);
        await using var logs = new LogClient(registers, SmallSegments);
        var writer = await logs.GetLog("log").TakeOverAsync();
        for (var i = 0; i < Segments; i++)
        {
            await writer.AppendAsync(Numbered(i, bytes: 8));
        }

        Assert.Equal(Numbers(0, Segments), await TextsAsync(writer.Log));
        Assert.Equal(7777, await writer.Log.FindOffsetAsync(writer.State!, 7777 * 8));
        await writer.Log.TrimAsync(writer.State!, Segments - 100);
        await Eventually.ReachedAsync(() => PartsAsync(registers, writer.Log), static parts => parts.Count == 100);
        Assert.Equal(Numbers(Segments - 100, Segments), await TextsAsync(writer.Log, Segments - 100));
    }

    private static RegisterClient RegistersOf(PostgresTestCluster postgres) =>
        new(postgres.Cluster.Configuration, postgres.Cluster.Acceptors);

    /// <summary>Appends 62 entries, two of them large, and loses a slot in the middle of an append.</summary>
    private static async Task AppendAsync(Log log, Func<Task> loseSlot)
    {
        var (writer, loss) = (await log.TakeOverAsync(), Task.CompletedTask);
        for (var i = 0; i < 60; i++)
        {
            loss = i == 20 ? loseSlot() : loss;
            await writer.AppendAsync(Numbered(i));
        }

        await loss;
        await writer.AppendAsync(Numbered(60, 2, bytes: 1_500_000));
        await log.SaveSnapshotAsync(writer.State!, 50, new byte[2_000_000], trim: false);
    }

    private static async Task ReadAndTrimAsync(Log log, IRegisterClient registers)
    {
        var writer = await log.TakeOverAsync();
        Assert.Single(writer.State!.Root.Eras);
        Assert.Equal(Numbers(0, 62), await TextsAsync(log));
        Assert.Equal(2_000_000, (await log.ReadSnapshotAsync(writer.State!))!.Data.Length);
        await writer.ReplaceAsync(new byte[10]);
        await Eventually.ReachedAsync(() => PartsAsync(registers, log), static parts => parts.Count == 0);
    }
}
