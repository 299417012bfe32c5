using Orleans.Transactions;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>The <see cref="Stories"/> in which Orleans alone aborts or hangs, because a grain deactivates.</summary>
internal static class DrainStories
{
    /// <summary>One transfer has b's lock, one waits for it, and one comes when both grains deactivate.</summary>
    public static async Task DrainAsync(Story story)
    {
        var prepare = story.Hold("Prepare b 1");
        var first = story.TransferAsync(1, "ab");
        await story.SeenAsync("got PrepareAndCommit a 1");
        var second = story.TransferAsync(2, "bc");
        await story.SeenAsync("got BookAsync b 2");
        await Task.WhenAll(story.Grain('a').LeaveAsync(), story.Grain('b').LeaveAsync());
        var late = story.TransferAsync(9, "ab");
        prepare.Open();
        await Task.WhenAll(first, second, late);
        Assert.Equal((1, 1), (story.Count("ended a"), story.Count("ended b")));
    }

    /// <summary>No call runs when the deactivation begins, but a transfer has the lock, and calls again.</summary>
    public static async Task SecondCallAsync(Story story)
    {
        var read = story.Hold("ReadAsync a 0");
        var told = story.TransferAsync(9, "ab", reads: "a");
        await read.ReachedAsync();
        await story.Grain('a').LeaveAsync();
        read.Open();
        await told;
    }

    /// <summary>A running call sends the messages of its transaction to its own, deactivating grain.</summary>
    public static async Task OwnTransactionAsync(Story story)
    {
        await story.TransferAsync(9, "b");

        var failed = story.Grain('b').EndAndReadAsync(Bank.Main, isDrained: false);
        await story.AnswerAsync(Task.WhenAny(failed), 'b');
        await Assert.ThrowsAnyAsync<OrleansTransactionAbortedException>(() => failed);

        var drained = story.Grain('b').EndAndReadAsync(Bank.Main, isDrained: true);
        await story.AnswerAsync(drained, 'b');
        Assert.Equal(9, Assert.Single(await drained));
    }

    /// <summary>A call waits for a lock whose holder stays away.</summary>
    public static async Task WaiterAsync(Story story)
    {
        var commit = story.Hold("PrepareAndCommit b 1");
        var first = story.TransferAsync(1, "b");
        await commit.ReachedAsync();
        var second = story.TransferAsync(2, "b");
        await story.SeenAsync("got BookAsync b 2");
        await story.Grain('b').DeactivateAsync();
        await second;
        commit.Open();
        await first;
    }

    /// <summary>No confirmation reaches b's first activation, as if they all went to a second one.</summary>
    public static async Task NoOutcomeAsync(Story story)
    {
        var ended = story.SeenAsync("ended b");
        story.LoseUntil(ended, "Confirm b 9");
        await story.TransferAsync(9, "ab");
        await ended;
    }
}
