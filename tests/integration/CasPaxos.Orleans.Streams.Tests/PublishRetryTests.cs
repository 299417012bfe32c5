using System.Reflection;
using CasPaxos.Orleans.Streaming;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>A publisher notices soon that the queue of a crashed silo is back.</summary>
public sealed class PublishRetryTests
{
    [Theory]
    [InlineData(700)]
    [InlineData(1300)]
    [InlineData(2300)]
    public async Task An_event_is_stored_within_a_third_of_a_second_after_a_short_outage(int outageMilliseconds)
    {
        var (time, grain) = (new SkippingClock(), DispatchProxy.Create<IQueueGrain, Queue>());
        ((Queue)grain).IsBack = () => time.Milliseconds >= outageMilliseconds;
        var sender = new QueueSender(grain, number: 0, _ => null!, TimeSpan.FromMinutes(1), time);
        var order = new OutgoingEvent(StreamId.Create("orders", "ada"), [1], time.GetTimestamp());

        sender.Send(order);
        await order.Task;

        Assert.InRange(time.Milliseconds - outageMilliseconds, 0, 333);
    }

    /// <summary>Ends each wait at once, and adds it to the time.</summary>
    private sealed class SkippingClock : TimeProvider
    {
        public long Milliseconds { get; private set; }

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => Milliseconds;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Milliseconds += (long)dueTime.TotalMilliseconds;
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }

#pragma warning disable CA1852 // DispatchProxy derives from it.
    private class Queue : DispatchProxy
#pragma warning restore CA1852
    {
        private readonly Guid _session = Guid.NewGuid();

        public Func<bool> IsBack { get; set; } = null!;

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) => IsBack()
            ? Task.FromResult(new AppendReply(_session, Refusals: null))
            : Task.FromException<AppendReply>(new SiloUnavailableException());
    }
}
