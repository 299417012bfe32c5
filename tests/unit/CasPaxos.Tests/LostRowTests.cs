using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Reconfiguration;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>The row of slot 0 has lost its promise, and never votes again (rule M15).</summary>
public sealed class LostRowTests
{
    private readonly Cluster _cluster = new();

    [Fact]
    public void A_lost_row_does_not_complete_a_quorum_below_its_promise()
    {
        _cluster.Proposer().Do(Put("x"));
        var low = _cluster.Proposer(counter: 10);
        var lower = low.Submit(Append("l"));
        low.Exchange(1, 2);
        var high = _cluster.Proposer(counter: 50);
        high.Submit(Append("h"));
        high.Exchange(0, 2);
        LoseRow();

        low.Exchange(0, 1);
        Assert.Null(low.Answer(lower));
        high.Run();
        low.Run();

        Assert.Equal("xhl", _cluster.Read());
    }

    // The second case shows why there is no such repair: it loses an acknowledged change. The higher ballot has reached
    // only slot 0 when the others accept the rewrite, so nobody can tell this slot what it had promised.
    [Theory]
    [InlineData(false, "xhl")]
    [InlineData(true, "xh")]
    public void Not_even_a_rewrite_that_all_other_slots_accept_may_repair_a_lost_row(bool isCopied, string last)
    {
        _cluster.Proposer().Do(Put("x"));
        var high = _cluster.Proposer(counter: 50);
        high.Submit(Append("h"));
        high.Exchange(0);
        LoseRow();
        Assert.Equal(RewriteResult.Rewritten, _cluster.Rewriter(counter: 10).Rewrite());
        _cluster.Damage(0, row => isCopied ? _cluster.Row(1)! : row);

        var low = _cluster.Proposer(counter: 20);
        var lower = low.Submit(Append("l"));
        low.Exchange(1, 2);
        high.Exchange(2);
        low.Exchange(0, 1);
        high.Run();
        low.Run();

        Assert.IsType<Outcome.Applied>(low.Answer(lower));
        Assert.Equal(last, _cluster.Read());
    }

    [Fact]
    public void A_lost_row_raises_an_alarm_and_the_replacement_of_its_slot_repairs_it()
    {
        _cluster.Proposer().Do(Put("x"));
        LoseRow();
        var reader = _cluster.Proposer();
        Assert.Equal("x", Show(reader.Do(new Change.Read())));

        new Changer(_cluster).Change(record => record.Begin(new(Id(500), "ada"), Store(100), removed: 0));
        _cluster.Stop(1);

        Assert.Equal([0], reader.Damaged);
        Assert.NotNull(_cluster.Row(3));
        Assert.Equal("x", _cluster.Read());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_hidden_value_stops_a_rewrite_until_the_missing_slot_returns(bool acceptsLoss)
    {
        var hidden = HideLatest(_ => AcceptorRow.Lost);

        Assert.Equal(RewriteResult.Damaged, _cluster.Rewriter().Rewrite());
        _cluster.Start(2);
        Assert.Equal(RewriteResult.Rewritten, _cluster.Rewriter(acceptsLoss: acceptsLoss).Rewrite());

        Assert.Equal(hidden, FinishAndRead().ETag);
    }

    [Theory]
    [InlineData("row")]
    [InlineData("value")]
    [InlineData("promise")]
    public void An_accepted_loss_keeps_the_newest_intact_value_and_repeats_no_version_or_ETag(string damaged)
    {
        var hidden = HideLatest(row => damaged switch
        {
            "row" => AcceptorRow.Lost,
            "value" => row with { Value = row.Value[..^1] },
            _ => row with { Promised = B(1L << 60) },
        });

        Assert.Equal(RewriteResult.Rewritten, _cluster.Rewriter(acceptsLoss: true).Rewrite());

        var kept = FinishAndRead();
        Assert.Equal("old", Text(kept.Payload));
        Assert.True(kept.ETag.Version > hidden.Version);
        Assert.NotEqual(hidden.CreationId, kept.ETag.CreationId);
    }

    [Fact]
    public void Without_any_intact_value_an_accepted_loss_leaves_the_register_absent()
    {
        _cluster.Proposer().Do(Put("x"));
        _cluster.Damage(0, row => row with { Value = default });
        _cluster.Damage(1, row => row with { Value = default });
        _cluster.Stop(2);
        _cluster.BeginChange(removed: 2);

        Assert.Equal(RewriteResult.Rewritten, _cluster.Rewriter(acceptsLoss: true).Rewrite());

        Assert.False(FinishAndRead().Exists);
    }

    [Fact]
    public void No_loss_is_accepted_while_too_few_slots_answer_or_an_intact_one_refuses()
    {
        HideLatest(_ => AcceptorRow.Lost);
        _cluster.Stop(1);
        Assert.Equal(RewriteResult.Incomplete, _cluster.Rewriter(acceptsLoss: true).Rewrite());

        _cluster.Start(1, 2);
        _cluster.Introduce(epoch: 3, 2);
        Assert.Equal(RewriteResult.Incomplete, _cluster.Rewriter(acceptsLoss: true).Rewrite());
    }

    [Fact]
    public void No_loss_is_accepted_while_a_slot_that_stays_is_silent()
    {
        _cluster.Proposer().Do(Put("x"));
        LoseRow();
        _cluster.Damage(1, _ => AcceptorRow.Lost);
        _cluster.BeginChange(Store(100), removed: 0);

        _cluster.Stop(2);
        Assert.Equal(RewriteResult.Damaged, _cluster.Rewriter(acceptsLoss: true).Rewrite());
        _cluster.Start(2);
        Assert.Equal(RewriteResult.Rewritten, _cluster.Rewriter(acceptsLoss: true).Rewrite());

        Assert.Equal("x", Text(FinishAndRead().Payload));
    }

    [Fact]
    public void An_operator_can_replace_a_lost_row_that_every_accept_quorum_needs()
    {
        var cluster = new Cluster(prepare: 2, accept: 3);
        cluster.Proposer().Do(Put("x"));
        cluster.Damage(0, _ => AcceptorRow.Lost);
        cluster.BeginChange(Store(100), removed: 0);

        Assert.Equal(RewriteResult.Damaged, cluster.Rewriter().Rewrite());
        Assert.Equal(RewriteResult.Rewritten, cluster.Rewriter(acceptsLoss: true).Rewrite());

        cluster.FinishChange();
        Assert.Equal("x", cluster.Read());
    }

    private void LoseRow() => _cluster.Damage(0, _ => AcceptorRow.Lost);

    /// <summary>Only slots 0 and 2 get the latest value. Slot 0 is damaged, and slot 2 is being replaced.</summary>
    private ETag HideLatest(Func<AcceptorRow, AcceptorRow> damage)
    {
        _cluster.Proposer().Do(Put("old"));
        var latest = Assert.IsType<Outcome.Applied>(_cluster.Proposer(counter: 10).DoThrough(Put("latest"), 0, 2));
        _cluster.Damage(0, damage);
        _cluster.BeginChange(Store(100), removed: 2);
        _cluster.Stop(2);
        return latest.ETag;
    }

    private Snapshot FinishAndRead()
    {
        _cluster.FinishChange();
        return Assert.IsType<Outcome.Applied>(_cluster.Proposer().Do(new Change.Read())).Current;
    }
}
