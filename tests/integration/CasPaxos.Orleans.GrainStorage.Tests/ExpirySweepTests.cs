using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage.Expiring;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Each state is in one scope, and each scope is swept at its own pace.</summary>
public sealed class ExpirySweepTests
{
    private readonly ExpiringSilo _silo =
        new([new(null, null, TimeSpan.FromDays(30)), new AgeRule("test", null, ExpiringSilo.Age)]);

    [Fact]
    public async Task A_type_with_a_short_age_is_swept_without_the_others()
    {
        // The types next to it show that a listing skips no more than the named one.
        string[] others = ["a", "tes", "test-", "test0", "testa", "z"];
        await Task.WhenAll(others.Select(type => WriteAsync(type, count: 2)));
        await Task.WhenAll(WriteAsync("test", count: 600), WriteAsync("test`1[[int]]", count: 600));
        await _silo.Storage.WriteAsync(GrainId.Create("test", new string('x', 2000)), Storages.NewState());
        await _silo.StepAsync();
        var first = await _silo.Expiry.Sweep.RunAsync(default);
        await WriteAsync("unseen", count: 1);

        await _silo.Expiry.Keeper.ChangeAsync(static record => record with { Now = 500_000 }, default);
        var second = await _silo.Expiry.Sweep.RunAsync(default);
        await _silo.Expiry.Keeper.ChangeAsync(static record => record with { Now = 2_000_000_000 }, default);
        var third = await _silo.Expiry.Sweep.RunAsync(default);

        Assert.Equal((1213, 0), (first!.Expiring, first.Deleted));
        Assert.Equal((12, 1201), (second!.Expiring, second.Deleted));
        Assert.Equal((13, 0), (third!.Expiring, third.Deleted));
    }

    [Fact]
    public async Task A_sweep_rests_between_its_deletions_for_twenty_minutes_and_then_no_longer()
    {
        await WriteAsync("test", count: 400);
        await _silo.StepAsync();
        await _silo.Expiry.Sweep.RunAsync(default);
        await _silo.SetClockAsync(500_000);
        var clock = new RestingClock();
        _silo.Time = clock;
        _silo.Send = (_, _, send) =>
        {
            clock.Pass(seconds: 6);
            return send();
        };

        var counts = await _silo.Expiry.Sweep.RunAsync(default);

        Assert.Equal(400, counts!.Deleted);
        Assert.InRange(clock.LastRest.TotalMinutes, 15, 20);
    }

    [Fact]
    public async Task A_type_with_a_short_age_does_not_wait_for_a_slow_listing_of_the_others()
    {
        await Task.WhenAll(WriteAsync("other", count: 600), WriteAsync("test", count: 5));
        await _silo.StepAsync();
        var clock = new RestingClock();
        (_silo.Time, _silo.Listing) = (clock, () => clock.Pass(seconds: 600));

        var first = await _silo.Expiry.Sweep.RunAsync(default);
        await _silo.Expiry.Keeper.ChangeAsync(static record => record with { Now = 500_000 }, default);
        var second = await _silo.Expiry.Sweep.RunAsync(default);
        var third = await _silo.Expiry.Sweep.RunAsync(default);

        Assert.Equal((5, 0), (first!.Expiring, first.Deleted));
        Assert.Equal((0, 5), (second!.Expiring, second.Deleted));
        Assert.Equal((600, 0), (third!.Expiring, third.Deleted));
    }

    [Theory]
    [InlineData(true, 11)]
    [InlineData(false, 301)]
    public async Task Between_two_listings_of_cold_stores_only_due_states_are_read(bool isCold, int read)
    {
        await _silo.StepAsync();
        await WriteAsync("test", count: 11); // Key 1 is a prefix of key 10.
        await PassAsync(now: 60_000);
        await WriteAsync("test", count: 289, first: 11);
        var clock = new RestingClock();
        (_silo.Time, _silo.Listing, _silo.HasColdStores) = (clock, () => clock.Pass(seconds: 1), isCold);
        await _silo.Expiry.Sweep.RunAsync(default);
        await _silo.Storage.ReadStateAsync("state", GrainId.Create("test", "3"), Storages.NewState());
        await _silo.Storage.WriteAsync(GrainId.Create("test", "unseen"), Storages.NewState());

        await PassAsync(now: 150_000);
        _silo.Listed = 0;
        var (early, listed) = (await _silo.Expiry.Sweep.RunAsync(default), _silo.Listed);
        await PassAsync(now: 220_000);
        var late = await _silo.Expiry.Sweep.RunAsync(default);

        Assert.Equal((10, read), (early!.Deleted, listed));
        Assert.Equal((291, 0), (late!.Deleted, late.Expiring));
    }

    [Fact]
    public void Candidates_name_every_state_that_is_due_before_their_horizon_whatever_their_memory() =>
        Assert.All(Enumerable.Range(0, 200), static seed =>
        {
            var random = new Random(seed);
            var room = random.Next(60);
            var candidates = new ExpiryCandidates(horizon: 800, bytesMax: room * 100);
            var due = Enumerable.Range(10, 50).ToDictionary(i => new RegisterKey($"{i}"), _ => random.Next(1000));

            due.ToList().ForEach(one => candidates.Add(one.Key, one.Value));

            var horizon = Math.Min(800, due.Values.Order().Skip(room).FirstOrDefault(800));
            Assert.Equal(horizon, candidates.Horizon);
            Assert.Equal(due.Keys.Where(key => due[key] < horizon).Order(), candidates.TakeDue(horizon - 1));
        });

    private Task<ExpiryRecord> PassAsync(long now) =>
        _silo.Expiry.Keeper.ChangeAsync(record => record with { Now = now }, default);

    private Task WriteAsync(string type, int count, int first = 0) => Task.WhenAll(Enumerable.Range(first, count)
        .Select(number => _silo.Storage.WriteAsync(GrainId.Create(type, $"{number}"), Storages.NewState())));

    private sealed class RestingClock : TimeProvider
    {
        private long _seconds;

        public TimeSpan LastRest { get; private set; }

        public override long TimestampFrequency => 1;

        public void Pass(int seconds) => Interlocked.Add(ref _seconds, seconds);

        public override long GetTimestamp() => _seconds;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            LastRest = TimeSpan.FromSeconds(_seconds);
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
