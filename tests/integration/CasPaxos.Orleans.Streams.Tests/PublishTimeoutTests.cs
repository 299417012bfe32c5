using System.Reflection;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Each event fails at its own <c>PublishTimeout</c>, while its queue cannot be reached.</summary>
public sealed class PublishTimeoutTests
{
    [Fact]
    public async Task An_early_event_of_a_batch_does_not_wait_for_the_last_and_is_not_sent_afterwards()
    {
        var (time, grain) = (new ManualClock(), DispatchProxy.Create<IQueueGrain, Queue>());
        Func<Task>? work = null;
        var sender = new QueueSender(grain, number: 3, _ => null!, TimeSpan.FromMinutes(1), time)
        {
            Start = send => work = send,
        };
        var early = new OutgoingEvent(StreamId.Create("orders", "ada"), [1], time.GetTimestamp());
        time.Advance(TimeSpan.FromMinutes(1));
        var late = new OutgoingEvent(early.Stream, [2], time.GetTimestamp());
        sender.Send(early);
        sender.Send(late);

        _ = work!();

        var failure = Assert.IsType<StreamPublishException>(early.Task.Exception?.InnerException);
        Assert.Contains("was not stored. Queue 3 has not answered within PublishTimeout", failure.Message);
        await Eventually.HoldsAsync(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            return Task.FromResult(late.Task.IsCompleted);
        });
        await late.Task;
        Assert.Equal([[2]], ((Queue)grain).Stored);
    }

    /// <summary>Does not answer its first call.</summary>
#pragma warning disable CA1852 // DispatchProxy derives from it.
    private class Queue : DispatchProxy
#pragma warning restore CA1852
    {
        private readonly Guid _session = Guid.NewGuid();
        private int _calls;

        public List<byte[]> Stored { get; } = [];

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var request = (AppendRequest)args![0]!;
            Stored.AddRange(request.Session == _session ? request.Records : []);
            return _calls++ == 0
                ? Task.FromException<AppendReply>(new TaskCanceledException())
                : Task.FromResult(new AppendReply(_session, Refusals: null));
        }
    }
}
