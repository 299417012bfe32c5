namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>
/// Orders of events in which Orleans alone applies half a transfer or hangs, or in which a guard could do harm. Each
/// script runs to its end with and without the rule that it needs.
/// </summary>
internal static class Stories
{
    private const string TwoAborted = "1 aborted, 2 aborted, 9 acknowledged";

    /// <summary>By name: the script, and what must become of each transfer.</summary>
    public static IReadOnlyDictionary<string, (Func<Story, Task> Script, string Result)> All { get; } =
        new Dictionary<string, (Func<Story, Task>, string)>
        {
            ["outage"] = (static story => OutageAsync(story, "write a"), "1 acknowledged, 9 in doubt and not applied"),
            ["outage-applied"] = (
                static story => OutageAsync(story, "answer to write a"), "1 acknowledged, 9 in doubt and applied"),
            ["hang-after-outage"] = (HangAfterOutageAsync, "2 aborted, 3 aborted, 9 acknowledged"),
            ["first-read-fails"] = (FirstReadFailsAsync, "9 acknowledged"),
            ["slow-write"] = (SlowWriteAsync, $"0 acknowledged, {TwoAborted}"),
            ["cascade"] = (CascadeAsync, TwoAborted),
            ["gap"] = (GapAsync, TwoAborted),
            ["prepare-in-deactivation"] = (
                static story => PrepareWaitsAsync(story, () => story.Grain('b').DeactivateAsync()),
                "1 aborted, 2 aborted"),
            ["prepare-beside-failed-state"] = (
                static story => PrepareWaitsAsync(story, () => FailSpareStateAsync(story)),
                "1 aborted, 2 aborted, 3 in doubt and not applied"),
            ["early-question"] = (static story => EarlyQuestionAsync(story, 'a'), "9 aborted"),
            ["early-question-to-committer"] = (static story => EarlyQuestionAsync(story, 'k'), "9 aborted"),
            ["question-while-committer-acts"] = (QuestionWhileCommitterActsAsync, "9 acknowledged"),
            ["green-asks"] = (GreenAsksAsync, "9 in doubt and not applied"),
            ["green-confirms"] = (GreenConfirmsAsync, "9 acknowledged"),
            ["healthy-work-is-not-fenced"] = (NoNeedlessRewriteAsync, "9 acknowledged"),
            ["same-time"] = (
                static story => SameTimeAsync(story, 'a'), "0 in doubt and not applied, 1 aborted, 9 aborted"),
            ["same-time-at-committer"] = (
                static story => SameTimeAsync(story, 'k'), "0 in doubt and applied, 1 aborted, 9 aborted"),
            ["hang-in-deactivation"] = (HangInDeactivationAsync, "2 aborted, 3 aborted, 9 acknowledged"),
            ["commit-in-deactivation"] = (CommitInDeactivationAsync, "2 aborted, 9 acknowledged"),
            ["late-cancel"] = (LateCancelAsync, "1 acknowledged, 9 acknowledged"),
            ["drain"] = (DrainStories.DrainAsync, "1 acknowledged, 2 acknowledged, 9 acknowledged"),
            ["drain-takes-second-call"] = (DrainStories.SecondCallAsync, "9 acknowledged"),
            ["own-transaction-in-deactivation"] = (DrainStories.OwnTransactionAsync, "9 acknowledged"),
            ["waiter-in-deactivation"] = (DrainStories.WaiterAsync, "1 aborted, 2 aborted"),
        };

    /// <summary>Returns the result of a story, or why it has failed.</summary>
    public static async Task<string> TellAsync(Bank bank, string name)
    {
        try
        {
            return await new Story(bank).RunAsync(All[name].Script);
        }
        catch (Exception failure)
        {
            return failure.Message;
        }
    }

    /// <summary>One write of a and its next read fail, while an earlier transfer ends.</summary>
    private static async Task OutageAsync(Story story, string failing)
    {
        var confirm = story.Hold("Confirm x 1");
        await story.TransferAsync(1, "ax");
        var write = story.Hold(failing);
        var told = story.TransferAsync(9, "ab");
        await write.ReachedAsync();
        confirm.Open();
        await story.SeenAsync("did Confirm x 1");
        var read = story.Fail("read a");
        write.Fail();
        await read.ReachedAsync();
        await told;
        await Task.WhenAny(story.SeenAsync("ended a"), WritesAsync(story, 'a', failing == "write a" ? 2 : 4));
    }

    /// <summary>A write and a read fail. Two waiting calls would then both load the prepare record.</summary>
    private static async Task HangAfterOutageAsync(Story story)
    {
        var confirm = story.Hold("Confirm b 9");
        await story.TransferAsync(9, "ab");
        story.Fail("write b");
        var read = story.Hold("read b");
        var loaded = new TaskCompletionSource();

        // Anything that reached b between the two loads would make the second one fail, and so mend the state.
        story.LoseUntil(loaded.Task, "Confirm b 9", "CommitReadOnly b 2", "CommitReadOnly b 3");
        confirm.Open();
        await read.ReachedAsync();
        var waiting = Task.WhenAll(story.TransferAsync(2, "", reads: "b"), story.TransferAsync(3, "", reads: "b"));
        await story.SeenAsync("got ReadAsync b 2", "got ReadAsync b 3");
        read.Fail();
        await waiting;
        loaded.SetResult();
        await story.ReadAsync('b');
    }

    private static async Task FirstReadFailsAsync(Story story)
    {
        story.Fail("read a");

        var failure = await Assert.ThrowsAnyAsync<Exception>(story.Grain('a').ActivateAsync);

        Assert.Contains(Bank.Outage, $"{failure}", StringComparison.Ordinal);
        await story.ReadAsync('a');
        await story.TransferAsync(9, "ab");
    }

    /// <summary>
    /// Two transfers are aborted while b writes. The second one's prepare record is stored nevertheless.
    /// </summary>
    private static async Task SlowWriteAsync(Story story)
    {
        var write = story.Hold("write b");
        var slow = story.TransferAsync(0, "b");
        await write.ReachedAsync();
        var commit = story.Hold("PrepareAndCommit x 1");
        var first = story.TransferAsync(1, "xb");
        await story.SeenAsync("got Prepare b 1");
        var second = story.TransferAsync(2, "yb");
        await story.SeenAsync("got Prepare b 2");
        await story.ReactivateAsync('x');
        commit.Open();
        await Task.WhenAll(first, second);
        write.Open();
        await slow;
        await ReactivateBeforeConfirmationAsync(story);
    }

    /// <summary>No write is slow: b aborts a transfer that it coordinates, and the one behind it.</summary>
    private static async Task CascadeAsync(Story story)
    {
        var prepare = story.Hold("Prepare x 1");
        var first = story.TransferAsync(1, "bx");
        await story.SeenAsync("got PrepareAndCommit b 1");
        var second = story.TransferAsync(2, "yb");
        await story.SeenAsync("wrote b");
        await story.ReactivateAsync('x');
        prepare.Open();
        await Task.WhenAll(first, second);
        await ReactivateBeforeConfirmationAsync(story);
    }

    /// <summary>A loaded prepare record is cancelled, and the same write would prepare the next number.</summary>
    private static async Task GapAsync(Story story)
    {
        var (commit, first) = await LoadPrepareRecordAsync(story);
        var write = story.Hold("write b");
        var second = story.TransferAsync(2, "y", reads: "b");
        await write.ReachedAsync();
        await story.ReactivateAsync('x');
        commit.Open();
        await Task.WhenAll(first, second, story.SeenAsync("did Cancel b 1"));
        var last = ReactivateBeforeConfirmationAsync(story);
        await story.SeenAsync("got Prepare b 9");
        write.Open();
        await last;
    }

    /// <summary>A transfer waits for the fate of a loaded prepare record, and the activation ends.</summary>
    private static async Task PrepareWaitsAsync(Story story, Func<Task> endActivation)
    {
        var (commit, first) = await LoadPrepareRecordAsync(story);
        await story.ReactivateAsync('x');
        var second = story.TransferAsync(2, "yb");
        await story.SeenAsync("got Prepare b 2");
        await endActivation();
        await second;
        commit.Open();
        await first;
    }

    private static async Task FailSpareStateAsync(Story story)
    {
        story.Fail("write B");
        story.Fail("read B");
        await story.TransferAsync(3, "B");
    }

    /// <summary>b asks for the decision before the coordinator was asked to commit.</summary>
    private static async Task EarlyQuestionAsync(Story story, char coordinator)
    {
        var commit = story.Hold($"PrepareAndCommit {coordinator} 9");
        var told = story.TransferAsync(9, $"{coordinator}b");
        await story.SeenAsync($"did Prepared {coordinator} 9");
        await story.ReactivateAsync('b');
        await story.SeenAsync("did Cancel b 9");
        await story.ReadAsync('b');
        commit.Open();
        await told;
    }

    private static async Task QuestionWhileCommitterActsAsync(Story story)
    {
        var effect = story.Hold("book outside 9");
        var told = story.TransferAsync(9, "kb");
        await effect.ReachedAsync();
        await story.ReactivateAsync('b');
        await story.SeenAsync("did Ping k 9");
        Assert.Equal(0, story.Count("wrote k"));
        effect.Open();
        await told;
    }

    /// <summary>The other cluster activates b while a writes its decision.</summary>
    private static async Task GreenAsksAsync(Story story)
    {
        var write = story.Hold("write a");
        var told = story.TransferAsync(9, "ab");
        await write.ReachedAsync();
        await story.Grain('b', Story.Green).ActivateAsync();
        await WritesAsync(story, 'b', 2);
        write.Open();
        await told;
    }

    /// <summary>An outdated activation of b gets a confirmation. The proper one is held for good.</summary>
    private static async Task GreenConfirmsAsync(Story story)
    {
        await story.Grain('b', Story.Green).ActivateAsync();
        var confirm = story.Hold("Confirm b 9");
        await story.TransferAsync(9, "ab");
        await confirm.ReachedAsync();
        await story.Grain('a', Story.Green).ActivateAsync();
        await WritesAsync(story, 'a', 2);
    }

    /// <summary>A question about a committed transfer, and a repeated confirmation, cost no write.</summary>
    private static async Task NoNeedlessRewriteAsync(Story story)
    {
        var confirm = story.Hold("Confirm b 9");
        await story.TransferAsync(9, "ab");
        await story.ReactivateAsync('b');
        await story.SeenAsync("did Ping a 9");
        story.Fail("answer to Confirm b 9");
        confirm.Open();
        await WritesAsync(story, 'a', 2);
        Assert.Equal((2, 2, 2), (story.Count("did Confirm b 9"), story.Count("wrote a"), story.Count("wrote b")));
    }

    /// <summary>Two agents choose one timestamp. A vote for the first transfer would count for the second.</summary>
    private static async Task SameTimeAsync(Story story, char coordinator)
    {
        var time = DateTime.UtcNow.AddHours(1);
        var write = story.Hold($"write {coordinator}");
        var failing = story.TransferAsync(0, $"{coordinator}");
        await write.ReachedAsync();
        var commit = story.Hold($"PrepareAndCommit {coordinator} 1");
        var first = story.TransferAsync(1, $"{coordinator}x", time: time);
        await story.SeenAsync($"did Prepared {coordinator} 1");
        write.Fail();
        await failing;
        commit.Open();
        await first;
        var prepare = story.Hold("Prepare b 9");
        await story.TransferAsync(9, $"{coordinator}b", time: time);
        prepare.Fail();
    }

    /// <summary>Two transfers wait behind a confirmation, which does not come during the deactivation.</summary>
    private static async Task HangInDeactivationAsync(Story story)
    {
        var confirm = story.Hold("Confirm b 9");
        await story.TransferAsync(9, "ab");
        var reading = story.TransferAsync(2, "", reads: "b");
        await story.SeenAsync("got CommitReadOnly b 2");
        var writing = story.TransferAsync(3, "bx");
        await story.SeenAsync("got PrepareAndCommit b 3", "did Prepared b 3");
        await story.Grain('b').DeactivateAsync();
        await Task.WhenAll(reading, writing);
        confirm.Open();
        await story.ReadAsync('x');
    }

    /// <summary>The coordinator's write outlasts the time that a deactivation gives to the calls.</summary>
    private static async Task CommitInDeactivationAsync(Story story)
    {
        var write = story.Hold("answer to write a");
        var told = story.TransferAsync(9, "ab");
        await write.ReachedAsync();
        _ = story.TransferAsync(2, "", reads: "a");
        await story.SeenAsync("got CommitReadOnly a 2");
        await story.Grain('a').DeactivateAsync();
        await story.SeenAsync("did CommitReadOnly a 2");

        // The two calls learn in any order that their time is over. A wrong abort must get its turn before the answer.
        await Task.WhenAny(told, Task.Delay(TimeSpan.FromSeconds(2)));
        write.Open();
        await told;
    }

    /// <summary>
    /// One write of b confirms a transfer and commits the next. Before b hears that it has succeeded, the other cluster
    /// ends the first transfer, and an old question about it gets the answer "aborted".
    /// </summary>
    private static async Task LateCancelAsync(Story story)
    {
        var confirm = story.Hold("Confirm b 1");
        await story.TransferAsync(1, "ab");
        var ping = story.Hold("Ping a 1");
        await story.ReactivateAsync('b');
        await ping.ReachedAsync();
        var told = story.TransferAsync(9, "bc");
        await story.SeenAsync("got PrepareAndCommit b 9", "did Prepared b 9");
        var write = story.Hold("answer to write b");
        confirm.Open();
        await write.ReachedAsync();
        await story.Grain('a', Story.Green).ActivateAsync();
        await WritesAsync(story, 'a', 2);
        await story.ReactivateAsync('a');
        ping.Open();
        await story.SeenAsync("got Cancel b 1");
        write.Open();
        await told;
    }

    /// <summary>
    /// Leaves b with the loaded prepare record of transfer 1. Its questions about that one get no answer.
    /// </summary>
    private static async Task<(Story.Held Commit, Task Told)> LoadPrepareRecordAsync(Story story)
    {
        var commit = story.Hold("PrepareAndCommit x 1");
        var told = story.TransferAsync(1, "xb");
        await story.SeenAsync("did Prepared x 1");
        story.LoseUntil(told, "Ping x 1");
        await story.ReactivateAsync('b');
        return (commit, told);
    }

    /// <summary>b loads the prepare record of the acknowledged transfer 9, and asks about its first record.</summary>
    private static async Task ReactivateBeforeConfirmationAsync(Story story)
    {
        var confirm = story.Hold("Confirm b 9");
        await story.TransferAsync(9, "ab");
        var asked = story.NextAsync("did Ping");
        await story.ReactivateAsync('b');
        await asked;
        confirm.Open();
        await story.ReadAsync('b');
    }

    private static Task WritesAsync(Story story, char account, int count) =>
        story.SeenAsync($"wrote {account}, {count} times");
}
