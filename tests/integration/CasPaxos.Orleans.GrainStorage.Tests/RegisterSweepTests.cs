using CasPaxos.Changes;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>The clock and the scan of states also serve registers with a time to live (rules E8 and E9).</summary>
public sealed class RegisterSweepTests : IExpirySilo
{
    private readonly HashSet<string> _live = ["self"];
    private readonly SteppedTime _time = new();
    private readonly RegisterClient _registers = new(
        Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]),
        [new MemoryAcceptor()],
        options: new() { Timeout = TimeSpan.FromMinutes(5) });

    private readonly ExpiryKeeper _keeper;
    private readonly ExpirySweep _sweep;

    public RegisterSweepTests()
    {
        _keeper = new(ExpirySettings.OfRegisters, ExpiryRecords.OfRegisters(_registers), _registers, this, _time);
        _sweep = new(_keeper, _registers, new RegisterChores(_registers));
    }

    string IExpirySilo.Self => "self";

    [Fact]
    public async Task The_scan_deletes_only_what_is_due()
    {
        await PutAsync("rate/short", seconds: 10);
        await PutAsync("rate/long", seconds: 1000);
        await _registers.PutAsync(new("rate/permanent"), new byte[1]);

        await PassAsync(seconds: 10);
        var early = await ListAsync();
        await PassAsync(seconds: 70);

        Assert.Equal("rate/long rate/permanent rate/short", early);
        Assert.Equal("rate/long rate/permanent", await ListAsync());
    }

    [Fact]
    public async Task The_clock_stands_during_a_pause_and_beside_a_silo_that_takes_no_part()
    {
        var control = new ExpiryControl(_registers, service: "shop", storage: null);
        var unused = await control.ReadAsync(default);
        await PutAsync("rate/a", seconds: 1);
        await PassAsync(seconds: 1);

        await control.SetPauseAsync(ExpiryPause.Operator, default);
        await PassAsync(seconds: 30);
        await control.SetPauseAsync(ExpiryPause.None, default);
        _live.Add("of release 0.8");
        await PassAsync(seconds: 30);

        var status = Assert.Single(await control.ReadAsync(default));
        Assert.Equal((0, "rate/a"), (unused.Count, await ListAsync()));
        Assert.Contains("0.8", status.FindRest(_time.GetUtcNow()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task After_the_clock_is_lost_the_time_begins_again()
    {
        await PutAsync("rate/a", seconds: 30);
        await PassAsync(seconds: 25);
        var lost = _registers.Lifetimes.Last! with { Prefixes = [], Silos = null };
        lost = lost with { Clock = new((ushort)((lost.Clock.Id % 100) + 1), Now: 1) };

        await _registers.ExecuteAnyAsync(
            new("\0configuration/lifetimes"), new Change.Put(Documents.Write(lost)), null, default);
        await PassAsync(seconds: 30);
        var early = await ListAsync();
        await PassAsync(seconds: 70);

        Assert.Equal(("rate/a", ""), (early, await ListAsync()));
    }

    [Fact]
    public void No_reserved_key_takes_a_time_to_live() =>
        Assert.All(ReservedKeys.Prefixes, static prefix => Assert.NotNull(ManagedKeys.FindRefusal(prefix)));

    IReadOnlySet<string> IExpirySilo.ListLive() => _live;

    IReadOnlySet<GrainId> IExpirySilo.ListActive() => new HashSet<GrainId>();

    bool IExpirySilo.HasType(string type) => false;

    private Task<Outcome> PutAsync(string key, int seconds) =>
        _registers.WithTimeToLive(TimeSpan.FromSeconds(seconds)).PutAsync(new(key), new byte[1]);

    /// <summary>A listing deletes nothing.</summary>
    private async Task<string> ListAsync() =>
        string.Join(' ', (await _registers.ListAsync("rate/")).Registers.Select(static one => one.Key));

    private async Task PassAsync(int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            _time.Seconds++;
            await _keeper.LookAsync(default);
            await _sweep.RunAsync(default);
        }
    }

    private sealed class SteppedTime : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddSeconds(Seconds);
    }
}
