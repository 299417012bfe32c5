using CasPaxos.Orleans.Chaos;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>The judge of the campaign <c>events</c> excuses what a rollback takes back, and nothing else.</summary>
public sealed class EventJudgeTests
{
    /// <summary>Number N is sent at the time 10 N. Only 7 is not acknowledged.</summary>
    private static readonly Entry[] Sent =
        [.. Enumerable.Range(1, 7).Select(number => new Entry(number, 0, 10 * number, (10 * number) + 2, number < 7))];

    [Theory]
    [InlineData("1 2 3 4 5 6", null)]
    [InlineData("1 2 3 7 4 5 6", null)]
    [InlineData("1 2 4 5", "lost, 2 in all: 3 6")]
    [InlineData("1 2 3 4 5 6 7 7", "stored twice, 1 in all: 7")]
    [InlineData("1 3 2 4 5 6", "reordered, 1 in all: 2")]
    [InlineData("1 2 3 4 5 6 8", "never sent, 1 in all: 8")]
    public void Acknowledged_numbers_must_be_stored_once_and_in_order(string stored, string? problem) =>
        Assert.Equal(problem, Judge(stored, new Timeline()).SingleOrDefault());

    [Theory]
    [InlineData("1 5 6", "", null)]
    [InlineData("1 2 4 5 6", "", null)]
    [InlineData("5 6", "", "lost, 1 in all: 1")]
    [InlineData("1 6", "", "lost, 1 in all: 5")]
    [InlineData("1 3 5 6", "", "not taken back, 1 in all: 3")]
    [InlineData("1 3 5 6", "grains/service/list/12/state", "not taken back, 1 in all: 3")]
    [InlineData("1 3 5 6", "grains/service/list/1/state", null)]
    public void An_undo_takes_back_what_lies_between_the_backup_and_the_import(
        string stored, string conflict, string? problem)
    {
        var timeline = new Timeline();
        timeline.Rollbacks.Enqueue(new(Backup: (15, 25), Change: (35, 45), IsRestore: false, [conflict]));

        Assert.Equal(problem, Judge(stored, timeline).SingleOrDefault());
    }

    [Fact]
    public void Work_that_was_pending_in_a_backup_must_be_done_again_after_the_restore()
    {
        var timeline = new Timeline();
        timeline.Rollbacks.Enqueue(new(Backup: (15, 25), Change: (35, 45), IsRestore: true, []));
        Sighting?[] sightings = [null, new(14, 14, 1), new(30, 30, 1), new(30, 50, 2)];

        Assert.Equal([false, true, false, true], sightings.Select(seen => timeline.IsDone(Sent[0], seen)));
    }

    [Fact]
    public void A_seed_orders_all_pairs_and_the_command_line_can_name_each()
    {
        var pairs = Round.Pairs(seed: 3);

        Assert.Equal(120, pairs.DistinctBy(pair => (pair.Incidents.Min(), pair.Incidents.Max())).Count());
        Assert.Equal(pairs.Select(pair => pair.Incidents), Round.Pairs(seed: 3).Select(pair => pair.Incidents));
        Assert.All(pairs, pair => Assert.Equal(pair.Incidents, Round.Parse($"{pair}")?.Incidents));
        Assert.All(["", "kill+kill", "kill+nap", "kill+undo+stop"], text => Assert.Null(Round.Parse(text)));
    }

    private static IEnumerable<string> Judge(string stored, Timeline timeline) =>
        Ledger.Judge([.. stored.Split(' ').Select(Chaos.Application.Features.Parse)], Sent, timeline, "list/1");
}
