using CasPaxos.Orleans.Filters;
using CasPaxos.Orleans.Streaming;

namespace CasPaxos.Orleans.Streams.Tests;

[Trait("Category", "Slow")]
public sealed class LostReadTests
{
    [Theory]
    [InlineData(nameof(IQueueGrain.PollAsync))]
    [InlineData(nameof(IQueueGrain.GetProgressAsync))]
    public async Task A_read_without_an_answer_does_not_stop_its_queue(string method)
    {
        var loss = new Loss(method);
        await using var silo = await new SingleSilo(new()) { Silo = silo => silo.AddOutgoingGrainCallFilter(loss) }
            .StartAsync();
        var stream = StreamCluster.NewStream(NumberReaderGrain.Namespace);
        await loss.Happened.Task.WaitAsync(TimeSpan.FromMinutes(3));

        await silo.PublishAsync(stream, 0, 2);

        Assert.Equal([0, 1], await NumberReaderGrain.InboxOf(stream).WaitForAsync(1));
    }

    /// <summary>The first such call never ends, not even by Orleans' timeout.</summary>
    private sealed class Loss(string method) : IOutgoingGrainCallFilter, IOwnCallFilter
    {
        public TaskCompletionSource Happened { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Invoke(IOutgoingGrainCallContext context) => context.MethodName == method && Happened.TrySetResult()
            ? new TaskCompletionSource().Task
            : context.Invoke();
    }
}
