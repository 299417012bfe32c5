using System.Reflection;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Events that wait are sent and stored in large batches.</summary>
public sealed class BusyQueueTests
{
    private const int EventBytes = 100_000;

    [Theory]
    [InlineData(10, new[] { 1, 4, 9, 2 })]
    [InlineData(2000, new[] { 1, 1, 1 })]
    public async Task Requests_grow_only_while_they_are_answered_quickly(int milliseconds, int[] expected)
    {
        var (grain, work) = (DispatchProxy.Create<IQueueGrain, Queue>(), default(Func<Task>));
        var queue = (Queue)grain;
        queue.Clock.Step = milliseconds;
        var sender = new QueueSender(grain, number: 0, _ => null!, TimeSpan.FromMinutes(1), queue.Clock)
        {
            Start = send => work = send,
        };
        for (var i = 0; i < expected.Sum(); i++)
        {
            sender.Send(new OutgoingEvent(StreamId.Create("orders", "ada"), new byte[EventBytes], began: 0));
        }

        await work!();

        Assert.Equal(expected, queue.Requests);
    }

    [Fact]
    public async Task Large_requests_are_uploaded_into_reservations_and_are_replayed_in_their_order()
    {
        const int Events = 60;
        await using var silo = await new SingleSilo(new TestStore.Memory()).StartAsync();
        var (stream, inbox) = (silo.Get<byte[]>(StreamId.Create("parcels", "ada")), new Inbox<byte[]>());
        var parcels = Enumerable.Range(0, Events).Select(static _ => new byte[EventBytes]).ToList();
        parcels.ForEach(Random.Shared.NextBytes);
        var queue = QueueMap.GetQueue(silo.Client, SingleSilo.Provider, 0);
        var serializer = silo.Services.GetRequiredService<global::Orleans.Serialization.Serializer>();
        var session = (await queue.AppendAsync(new(default, default, 0, []))).Session;

        foreach (var (number, some) in parcels.Chunk(4).Index())
        {
            var records =
                Array.ConvertAll(some, one => EventRecord.Of(stream.StreamId, [one], null, serializer).Encode());
            Assert.Null((await queue.AppendAsync(new(session, default, number, records))).Refusals);
        }

        await silo.DrainAsync();
        await stream.SubscribeAsync(inbox, StreamSubscriptionStartPosition.EarliestAvailable);

        await Eventually.HoldsAsync(() => Task.FromResult(inbox.Items.Count >= Events));
        Assert.Equal(parcels.ConvertAll(Convert.ToBase64String), inbox.Items.ConvertAll(Convert.ToBase64String));
        var host = silo.Services.GetRequiredKeyedService<StreamHost>(SingleSilo.Provider);
        var root = (await host.Logs.GetLog(new QueueName(host.Provider, 0).Log).GetStateAsync())!.Root;
        Assert.Equal(Events / 4, root.Batches.Count(static batch => batch.Content.Manifest is not null));
        Assert.Single(root.Uploads);
    }

    /// <summary>Its timers are real, but only an answer of the queue lets its time pass.</summary>
    private sealed class SteppingClock : TimeProvider
    {
        private long _milliseconds;

        public int Step { get; set; }

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => Volatile.Read(ref _milliseconds);

        public void Pass() => Interlocked.Add(ref _milliseconds, Step);
    }

#pragma warning disable CA1852 // DispatchProxy derives from it.
    private class Queue : DispatchProxy
#pragma warning restore CA1852
    {
        public SteppingClock Clock { get; } = new();

        /// <summary>The number of events in each request.</summary>
        public List<int> Requests { get; } = [];

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var request = (AppendRequest)args![0]!;
            Requests.Add(request.Records.Length);
            Clock.Pass();
            return Task.FromResult(new AppendReply(request.Session, Refusals: null));
        }
    }
}
