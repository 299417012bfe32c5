using CasPaxos.Changes;
using CasPaxos.Proposers;
using CasPaxos.Records;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>Rule 12 for records whose writer keeps few ids.</summary>
public sealed class SoleWriterTests
{
    private readonly Cluster _cluster = new();

    private RecentOperations Stored => RecordCodec.Decode(_cluster.Row(0)!.Value).Recent;

    [Fact]
    public void A_state_of_128_bytes_needs_under_360_and_shows_as_many_changes_as_before()
    {
        var record = RegisterRecord.None;
        for (var number = 1; number <= 3_000; number++)
        {
            var operation = new Operation(Op(number), new Change.Put(new byte[128])) { IsSoleWriter = number > 100 };
            record = Proposal.Build(record, [new(number, operation)], new ChangeCatalog(), recentIdsMin: 64).Record;

            Assert.Equal(Math.Min(number, 64), record.Recent.Shown);
            Assert.InRange(RecordCodec.Encode(record).Bytes.Length, 0, number > 100 ? 359 : 1_300);
        }

        Assert.Equal(Enumerable.Range(2_937, 60).Select(number => Op(number).Fingerprint), record.Recent.Fingerprints);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(RecentOperations.RoundsMin - 1, true)]
    [InlineData(RecentOperations.RoundsMin, false)]
    [InlineData(30, false)]
    public void An_applied_write_is_recognised_or_unknown_and_never_applied_again(int laterWrites, bool isRecognised)
    {
        var (first, duplicate) = (_cluster.Proposer(), _cluster.Proposer(counter: 1_000));
        Write(first, 20);
        var (operation, position) = (Own(first, Append("!")), first.Core.Position!.Value);
        first.Do(operation);
        Write(duplicate, laterWrites);

        var outcome = _cluster.Proposer(counter: 2_000).Do(operation.Retry(position));

        Assert.Equal(isRecognised, outcome is Outcome.Applied { Recovered: true });
        Assert.Equal(!isRecognised, outcome is Outcome.Unknown);
        Assert.Single(_cluster.Read(), '!');
    }

    [Fact]
    public void A_lost_write_of_a_former_activation_is_still_refused_for_good()
    {
        var former = _cluster.Proposer();
        var seen = Assert.IsType<Outcome.Applied>(former.Do(Own(former, Put("x")))).ETag;
        var lost = Own(former, new Change.CompareAndSwap(seen, Bytes("lost")));
        Write(_cluster.Proposer(counter: 1_000), RecentOperations.IdsMin);

        var outcome = former.Do(lost.Retry(seen));

        Assert.True(outcome is Outcome.Refused { Reason: RefusalReason.ETagMismatch, Final: true });
    }

    [Fact]
    public void A_finalized_retry_stays_finalized_after_the_ids_of_its_time_are_gone()
    {
        var writer = _cluster.Proposer();
        Write(writer, 1);
        var create = Own(writer, new Change.Create(Bytes("late"))).Retry(writer.Core.Position!.Value);
        Assert.IsType<Outcome.Refused>(writer.Do(create));
        Write(writer, 8);
        writer.Do(Own(writer, new Change.Delete(null)));

        Assert.True(writer.Do(create) is Outcome.Refused { Reason: RefusalReason.Exists, Recovered: true });
    }

    [Fact]
    public void Reads_and_other_writers_drop_no_ids()
    {
        var writer = _cluster.Proposer();
        writer.DoMany(20, "x");
        _cluster.Stop(2);

        writer.Do(Own(writer, new Change.SealedRead()));

        Assert.Equal((RecentOperations.IdsMin, 0), (Stored.Ids.Length, Stored.Reach));
    }

    [Fact]
    public void Ids_are_kept_while_proposers_compete()
    {
        Write(_cluster.Proposer(counter: 1_000), 10);
        Assert.Equal(RecentOperations.RoundsMin, Stored.Ids.Length);

        Write(_cluster.Proposer(counter: 0), 10);

        Assert.Equal(RecentOperations.RoundsMin + 10, Stored.Ids.Length);
    }

    private static Operation Own(ProposerDriver writer, Change change) =>
        writer.Operation(change) with { IsSoleWriter = true };

    private static void Write(ProposerDriver writer, int count)
    {
        for (var i = 0; i < count; i++)
        {
            Assert.IsType<Outcome.Applied>(writer.Do(Own(writer, Append("x"))));
        }
    }
}
