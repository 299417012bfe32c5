using System.Net;
using System.Net.Sockets;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>A new silo declares the old ones dead after a kill of all, and in no other case.</summary>
public sealed class KilledClusterTests
{
    private readonly ManualClock _time = new();
    private readonly MemoryMembership _table = new();
    private readonly HashSet<int> _listening = [];
    private readonly MembershipEntry[] _old;
    private KilledCluster _killed;

    public KilledClusterTests()
    {
        _old = [_table.Add(port: 1, SiloStatus.Active), _table.Add(port: 2, SiloStatus.Active)];
        _killed = new KilledCluster(
            _table,
            _table.Add(port: 3, SiloStatus.Joining).SiloAddress,
            (silo, _) => Task.FromResult(_listening.Contains(silo.Endpoint.Port)),
            _time,
            NullLogger.Instance);
    }

    private int Dead => _old.Count(silo => silo.Status == SiloStatus.Dead);

    [Fact]
    public async Task Silos_that_are_all_silent_are_dead_after_nine_seconds_and_not_before()
    {
        await LookAsync(seconds: 9);
        Assert.Equal(0, Dead);

        await LookAsync(seconds: 1);
        Assert.Equal(2, Dead);
    }

    [Theory]
    [InlineData(true, 10)]
    [InlineData(false, 36)]
    public async Task Silos_that_may_only_be_cut_off_stay_for_the_pause_limit(bool haveEnded, int seconds)
    {
        var self = _table.Add(port: 4, SiloStatus.Joining).SiloAddress;
        _killed = new KilledCluster(_table, self, static (_, _) => Task.FromResult(false), _time, NullLogger.Instance)
        {
            PauseLimit = TimeSpan.FromSeconds(35),
            HasEndedAsync = (silo, _) => Task.FromResult(haveEnded || silo.Endpoint.Port == 1),
        };

        await LookAsync(seconds - 1);
        Assert.Equal(0, Dead);

        await LookAsync(seconds: 1);
        Assert.Equal(2, Dead);
    }

    [Fact]
    public async Task Silos_that_end_during_the_pause_limit_go_at_once()
    {
        var (self, haveEnded) = (_table.Add(port: 4, SiloStatus.Joining).SiloAddress, false);
        _killed = new KilledCluster(_table, self, static (_, _) => Task.FromResult(false), _time, NullLogger.Instance)
        {
            PauseLimit = TimeSpan.FromDays(1),
            HasEndedAsync = (_, _) => Task.FromResult(haveEnded),
        };
        await LookAsync(seconds: 20);
        Assert.Equal(0, Dead);

        haveEnded = true;
        await LookAsync(seconds: 1);

        Assert.Equal(2, Dead);
    }

    [Fact]
    public async Task One_silo_that_writes_heartbeats_leaves_the_decision_to_Orleans_however_wrong_its_clock_is()
    {
        _table.Reading = () => _old[0].IAmAliveTime = DateTime.UnixEpoch.AddSeconds(-_table.Reads / 3);

        await LookAsync(seconds: 100);

        Assert.Equal(0, Dead);
    }

    [Fact]
    public async Task One_silo_that_accepts_connections_leaves_the_decision_to_Orleans()
    {
        _listening.Add(2);

        await LookAsync(seconds: 100);

        Assert.Equal(0, Dead);
    }

    [Fact]
    public async Task The_successor_of_a_silo_at_its_address_is_no_sign_of_its_life()
    {
        _table.Add(port: 2, SiloStatus.Joining, generation: 2);
        _listening.Add(2);

        await LookAsync(seconds: 10);

        Assert.Equal(2, Dead);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_silence_begins_anew_after_a_read_that_has_failed_or_has_waited_for_a_quorum(bool fails)
    {
        await LookAsync(seconds: 8);
        _table.Reading = fails ? () => throw new IOException() : () => _time.Advance(TimeSpan.FromSeconds(4));
        Assert.Equal(fails, await Record.ExceptionAsync(() => LookAsync(seconds: 1)) is IOException);
        _table.Reading = null;

        await LookAsync(seconds: 8);

        Assert.Equal(0, Dead);
    }

    [Fact]
    public async Task A_heartbeat_at_the_last_moment_saves_all()
    {
        _table.Reading = () => _old[1].IAmAliveTime = _table.Reads < 10 ? default : DateTime.UnixEpoch;

        await LookAsync(seconds: 10);

        Assert.Equal((11, 0), (_table.Reads, Dead));
    }

    [Fact]
    public async Task A_process_that_only_listens_counts_as_alive()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var silo = SiloAddress.New((IPEndPoint)listener.LocalEndpoint, 1);

        Assert.True(await KilledCluster.ListensAsync(silo, CancellationToken.None));
        listener.Stop();

        // A process that another test is starting holds a copy of the socket until its program is loaded.
        await Eventually.HoldsAsync(async () => !await KilledCluster.ListensAsync(silo, CancellationToken.None));
    }

    private async Task LookAsync(int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            await _killed.LookAsync(CancellationToken.None);
            _time.Advance(TimeSpan.FromSeconds(1));
        }
    }
}
