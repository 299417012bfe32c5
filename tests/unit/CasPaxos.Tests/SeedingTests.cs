using CasPaxos.Copies;
using CasPaxos.Reconfiguration;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>When a new node may continue in the journal of its source (rule M20). Each letter is a key.</summary>
public sealed class SeedingTests
{
    private const long Position = 77;

    private static readonly ConfigurationRecord Replacing = new ConfigurationRecord(Cluster(3))
        .Begin(new ChangeProgress(Id(500), "a test"), added: Store(100), removed: 2);

    private readonly Seeding _seeding = new(Replacing.Configuration.Epoch, source: 0, Position);

    [Fact]
    public void There_is_a_position_when_the_new_node_holds_each_row_of_all_pages()
    {
        Assert.True(_seeding.TryAdd(Step(after: null, through: "b"), Rows("abc"), isLast: false));
        _seeding.Confirm(Rows("ab"));
        Assert.Null(_seeding.Position);

        Assert.True(_seeding.TryAdd(Step(after: "b", through: null), Rows("cd"), isLast: true));
        _seeding.Confirm([.. Rows("c", counter: 4), .. Rows("d")]);
        Assert.Null(_seeding.Position);

        _seeding.Confirm(Rows("c", counter: 6));
        Assert.Equal(Position, _seeding.Position);
    }

    [Fact]
    public void A_repeated_step_replaces_its_own_rows_and_keeps_earlier_ones()
    {
        _seeding.TryAdd(Step(after: null, through: "b"), Rows("ab"), isLast: false);
        _seeding.TryAdd(Step(after: "b", through: "d"), Rows("cd"), isLast: false);

        _seeding.TryAdd(Step(after: "b", through: "e"), Rows("de"), isLast: false);

        Assert.Equal(Rows("abde"), _seeding.Unconfirmed);
    }

    [Fact]
    public void A_page_does_not_count_after_a_gap_if_it_is_shorter_than_its_step_or_in_another_epoch()
    {
        Assert.False(_seeding.TryAdd(Step(after: "a", through: null), [], isLast: true));
        Assert.False(_seeding.TryAdd(Step(after: null, through: "c"), Rows("ab"), isLast: false));
        Assert.False(_seeding.TryAdd(Step(after: null, through: null), Rows("ab"), isLast: false));
        Assert.False(new Seeding(epoch: 9, source: 0, Position).TryAdd(Step(null, null), [], isLast: true));

        Assert.True(_seeding.TryAdd(Step(after: null, through: "b"), [], isLast: true));
        Assert.False(_seeding.TryAdd(Step(after: "c", through: null), [], isLast: true));
        Assert.Null(_seeding.Position);
    }

    private static List<CopiedRow> Rows(string keys, long counter = 5) =>
        [.. keys.Select(key => new CopiedRow(new($"{key}"), new Ballot(counter, new(Id(1)))))];

    private static ChangeStep Step(string? after, string? through)
    {
        var record = Replacing.Advance(after is null ? null : new RegisterKey(after), count: 1, default);
        var step = new ChangeStep(record, default, counterMax: 1000);
        step.Add(slot: 1, through is null ? [] : [new(through)], isLast: through is null, default);
        step.Add(slot: 2, [], isLast: true, default);
        return step;
    }
}
