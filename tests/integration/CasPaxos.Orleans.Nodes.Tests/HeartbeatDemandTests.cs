using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>A live silo never looks silent to one that watches it, and writes little while none does.</summary>
public sealed class HeartbeatDemandTests
{
    private readonly CasPaxosMembershipTable _table;
    private readonly HeartbeatDemand _demand;

    public HeartbeatDemandTests()
    {
        var configuration = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);
        var registers = new RegisterClient(configuration, [new MemoryAcceptor()]);
        _table = new(registers, new ClusterOptions(), TimeSpan.FromMinutes(1), NullLogger.Instance);
        _demand = new(_table);
    }

    [Fact]
    public async Task Each_heartbeat_request_is_answered_also_if_the_caller_is_not_in_the_table()
    {
        await AddAsync(port: 1, SiloStatus.Active);
        for (var call = 0; call < 3; call++)
        {
            await Eventually.HoldsAsync(async () => !await IsNeededAsync());

            await _table.RequestHeartbeatsAsync(CancellationToken.None);

            Assert.True(await IsNeededAsync());
        }
    }

    [Fact]
    public async Task A_joining_silo_need_not_ask()
    {
        await AddAsync(port: 1, SiloStatus.Active);
        await Eventually.HoldsAsync(async () => !await IsNeededAsync());

        await AddAsync(port: 2, SiloStatus.Joining);

        Assert.Equal((true, true), (await IsNeededAsync(), await IsNeededAsync()));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_running_silo_falls_quiet_and_then_answers_the_heartbeat_request()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        await cluster.StartAsync(0);
        var table = (CasPaxosMembershipTable)cluster[0].GetRequiredService<IMembershipTable>();
        await Eventually.HoldsAsync(async () => !await BeatsAsync());

        // Orleans' own heartbeat, every 30 s, cannot explain two in a row.
        await Eventually.HoldsAsync(async () => await AnswersAsync() && await AnswersAsync());

        async Task<bool> AnswersAsync() => await BeatsAsync(() => table.RequestHeartbeatsAsync(CancellationToken.None));

        async Task<bool> BeatsAsync(Func<Task>? first = null)
        {
            var before = await ReadAsync();
            await (first?.Invoke() ?? Task.CompletedTask);
            await Task.Delay(1.5 * SiloHeartbeat.Period);
            return await ReadAsync() != before;
        }

        async Task<DateTime> ReadAsync() => (await table.ReadAllAsync()).Members.Single().Item1.IAmAliveTime;
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_running_silo_learns_of_a_change_of_the_table_without_gossip()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1))
        {
            Configure = static silo => silo.Configure<ClusterMembershipOptions>(
                static options => options.TableRefreshTimeout = TimeSpan.FromHours(1)),
        };
        await cluster.StartAsync(0);
        var membership = cluster[0].GetRequiredService<IClusterMembershipService>();

        await AddAsync(port: 1, SiloStatus.Dead, cluster[0].GetRequiredService<IMembershipTable>());

        await Eventually.HoldsAsync(() => Task.FromResult(membership.CurrentSnapshot.Members.Count == 2));
    }

    private Task<bool> IsNeededAsync() => _demand.IsNeededAsync(CancellationToken.None);

    private async Task AddAsync(int port, SiloStatus status, IMembershipTable? table = null)
    {
        table ??= _table;
        var silo = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, port, 1),
            Status = status,
            HostName = "host",
            SiloName = $"silo {port}",
            StartTime = DateTime.UtcNow,
            IAmAliveTime = DateTime.UtcNow,
        };
        Assert.True(await table.InsertRowAsync(silo, (await table.ReadAllAsync()).Version.Next()));
    }
}
