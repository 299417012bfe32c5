using CasPaxos.Registers.Databases;

namespace CasPaxos.Postgres.Tests;

public sealed class WriteProbeTests
{
    [Fact]
    public async Task Many_health_checks_are_one_write()
    {
        var time = new StoppedTime();
        var probe = new WriteProbe(time);
        var writes = 0;
        Task WriteAsync() => Task.FromResult(Interlocked.Increment(ref writes));

        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => probe.AskAsync(WriteAsync)));
        await probe.AskAsync(WriteAsync);
        time.Seconds = 1;
        await probe.AskAsync(WriteAsync);

        Assert.Equal(2, writes);
    }

    [Fact]
    public void A_write_without_room_is_a_warning_for_a_minute()
    {
        var time = new StoppedTime();
        var probe = new WriteProbe(time);
        Assert.Null(probe.Warning);

        probe.NoteFullDisk(new("The table is full.", mayHaveTakenEffect: false));
        time.Seconds = 59;
        Assert.EndsWith("The table is full.", probe.Warning);

        time.Seconds = 60;
        Assert.Null(probe.Warning);
    }

    private sealed class StoppedTime : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
