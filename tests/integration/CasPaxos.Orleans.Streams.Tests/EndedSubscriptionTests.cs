namespace CasPaxos.Orleans.Streams.Tests;

public sealed class EndedSubscriptionTests
{
    [Fact]
    public async Task A_refusal_that_comes_after_the_end_of_its_subscription_does_not_hold_the_checkpoint()
    {
        var (id, inbox) = (StreamCluster.NewStream(), new Inbox<int>());
        var (held, removed, returned) = (NewSignal(), NewSignal(), NewSignal());
        var isHolding = false;
        await using var silo = await new SingleSilo(new TestStore.Memory())
        {
            Silo = builder => builder.AddOutgoingGrainCallFilter(async context =>
            {
                var isHeld = isHolding && context.MethodName == "DeliverBatch" && held.TrySetResult();
                await (isHeld ? removed.Task : Task.CompletedTask);
                await context.Invoke();
                _ = isHeld && returned.TrySetResult();
            }),
        }.StartAsync();
        var handle = await silo.Get<int>(id).SubscribeAsync(inbox);
        await silo.PublishAsync(id, 0, 1);
        await silo.DrainAsync();
        handle = await handle.ResumeAsync(inbox, inbox.TokenOf(0));
        isHolding = true;
        await silo.PublishAsync(id, 1, 1);
        await held.Task.WaitAsync(TimeSpan.FromMinutes(1));

        await silo.RemoveAsync(handle);
        removed.SetResult();
        await returned.Task;
        await silo.DrainAsync();
        await silo.PublishAsync(id, 2, 1);

        Assert.Equal([0], inbox.Items);
        await silo.DrainAsync();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
