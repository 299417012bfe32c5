using System.Collections.Concurrent;
using CasPaxos.Orleans.Filters;
using CasPaxos.Orleans.Streaming;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>A queue learns of its new subscribers after an outage of any length (rule S10).</summary>
public sealed class LateNoticeTests
{
    [Fact]
    public async Task Replays_begin_without_a_new_event_when_their_queue_answers_again()
    {
        await using var silo = await new SingleSilo(new TestStore.Memory())
        {
            Silo = static builder => builder.AddOutgoingGrainCallFilter<FailsThrice>(),
        }.StartAsync();
        silo.Services.GetRequiredService<StartAnnouncement>().EarlyAttempts = 2;
        Visit[] visits = [new(Start.Token), new(Start.Token)];
        await Task.WhenAll(visits.Select(visit => silo.PublishAsync(visit.Stream, 0, 2)));
        await silo.DrainAsync();

        await Task.WhenAll(visits.Select(visit => visit.On(silo).StayAsync(TimeSpan.Zero)));

        await Assert.AllAsync(visits, static async visit => Assert.Equal([0, 1], await visit.Inbox.WaitForAsync(1)));
        Assert.Contains(4844, silo.Logged.Ids);
    }

    /// <summary>Each notice fails as if the silo of the queue were stopping.</summary>
    private sealed class FailsThrice : IOutgoingGrainCallFilter, IOwnCallFilter
    {
        private readonly ConcurrentDictionary<object, int> _calls = [];

        public Task Invoke(IOutgoingGrainCallContext context) =>
            context.MethodName == nameof(IQueueGrain.SubscribedAsync)
            && _calls.AddOrUpdate(context.Request.GetArgument(1)!, 1, static (_, calls) => calls + 1) <= 3
                ? throw new ObjectDisposedException("queue")
                : context.Invoke();
    }
}
