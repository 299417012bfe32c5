using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Proposers;
using CasPaxos.Records;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>
/// If a retry changes nothing, an earlier try must not be applied later, when it would fit. So the record finalizes the
/// operation (rules 11 and 12).
/// </summary>
public sealed class FinalizationTests
{
    private static readonly ChangeCatalog Catalog = new(custom: new Dictionary<string, ChangeFunction>
    {
        ["ensure"] = static (current, arguments) =>
            current.Exists ? new ChangeResult.Keep() : new ChangeResult.Write(arguments),
        ["refuse-as-99"] = static (_, _) => new ChangeResult.Refuse((RefusalReason)99),
    });

    public static TheoryData<string> Kinds => ["create", "swap-absent", "ensure"];

    // The trap: X is paused with a first try. The retry at Y does not fit, others delete the register, and X continues.
    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_try_that_a_paused_silo_holds_does_not_come_up_after_a_retry_that_changed_nothing(string kind)
    {
        var cluster = new Cluster { Catalog = Catalog };
        var (x, y, z) = (cluster.Proposer(), cluster.Proposer(counter: 10), cluster.Proposer(counter: 20));
        z.Do(Put("there"));
        var since = z.Core.Position!.Value;
        var operation = x.Operation(Change(kind));
        var first = x.Submit(operation with { FirstPosition = since }); // X is paused: nothing leaves it.

        var finalized = y.Do(operation with { RetryPosition = since });
        z.Do(new Change.Delete(null));
        x.Run();

        Assert.Equal("absent", Show(cluster));
        Assert.True(IsFinal(finalized));
        Assert.True(IsRecovered(x.Answer(first)!));
        Assert.Equal(finalized is Outcome.Refused, x.Answer(first) is Outcome.Refused);
    }

    // The same for a deletion: at the retry, the register does not exist. It is created afterwards.
    [Fact]
    public void A_deletion_that_a_paused_silo_holds_does_not_delete_what_was_created_after_its_retry()
    {
        var cluster = new Cluster();
        var (x, y, z) = (cluster.Proposer(), cluster.Proposer(counter: 10), cluster.Proposer(counter: 20));
        var operation = x.Operation(new Change.Delete(null));
        x.Submit(operation with { FirstPosition = ETag.Absent });

        Assert.True(IsFinal(y.Do(operation with { RetryPosition = ETag.Absent })));
        z.Do(Put("created"));
        x.Run();

        Assert.Equal("created", cluster.Read());
    }

    // The tombstone that has finalized the deletion is erased, so only the version floor can stop the first try.
    [Fact]
    public void A_deletion_that_a_paused_silo_holds_is_not_applied_after_its_finalization_was_erased()
    {
        var cluster = new Cluster();
        var since = cluster.WriteAndDelete().Core.Position!.Value;
        var paused = cluster.Proposer();
        var operation = paused.Operation(new Change.Delete(null));
        paused.Submit(operation with { FirstPosition = since });

        Assert.True(IsFinal(cluster.Proposer(counter: 10).Do(operation with { RetryPosition = since })));
        Assert.Equal(ErasureResult.Erased, cluster.Eraser(counter: 100).Erase());
        cluster.Proposer(counter: 200).Do(Put("created"));
        paused.Run();

        Assert.Equal("created", cluster.Read());
    }

    [Fact]
    public void A_retry_of_what_is_finalized_is_told_the_same_though_it_would_fit_now()
    {
        var cluster = new Cluster();
        var proposer = cluster.Proposer();
        proposer.Do(Put("there"));
        var since = proposer.Core.Position!.Value;
        var retry = proposer.Operation(Change("create")) with { RetryPosition = since };
        var etag = Assert.IsType<Outcome.Refused>(proposer.Do(retry)).Current.ETag;
        proposer.Do(new Change.Delete(null));

        var again = Assert.IsType<Outcome.Refused>(proposer.Do(retry));

        Assert.Equal(new Outcome.Refused(RefusalReason.Exists, Snapshot.Absent, Recovered: true), again);
        Assert.Equal(since, etag); // Finalizing is no change: the ETag stays.
    }

    [Fact]
    public void An_operation_finalized_in_a_round_is_not_applied_by_its_other_try_in_the_same_round()
    {
        var record = Record("there");
        var create = Change("create");
        var retry = new Operation(Op(1), create, RetryPosition: record.Position);

        var proposal = Over(record, retry, Other(2, new Change.Delete(null)), retry);

        Assert.True(proposal.Record.IsTombstone);
        Assert.Equal(
            [new FinalizedOperation(Op(1), 1, RefusalReason.Exists)], proposal.Record.Recent.Finalized.ToArray());
        Assert.True(IsRecovered(proposal.Outcomes[2].Outcome));
        Assert.Null(proposal.Outcomes[2].AppliedSince);
    }

    // A refusal of a first try costs only a read. To finalize the operation would cost an accept.
    [Fact]
    public void A_first_try_is_not_finalized()
    {
        var record = Record("there");

        var proposal = Over(record, new Operation(Op(1), Change("create"), FirstPosition: record.Position));

        Assert.False(proposal.NeedsAccept);
        Assert.False(IsFinal(proposal.Outcomes[0].Outcome));
        Assert.Same(record, proposal.Record);
    }

    // Rule 17: an ETag that is gone never comes back. But the current creation may still reach a future version.
    [Theory]
    [InlineData(50, 2, true)]
    [InlineData(50, 4, false)]
    [InlineData(51, 4, true)]
    public void What_expects_an_ETag_that_is_gone_needs_no_finalizing(int creation, long version, bool isGone)
    {
        var record = Record("x", version: 3, ids: [100, 101, 102]);
        var expected = new ETag(Id(creation), version);

        foreach (var change in new Change[]
            {
                new Change.CompareAndSwap(expected, Bytes("y")), new Change.Delete(expected),
            })
        {
            var first = Over(record, new Operation(Op(1), change, FirstPosition: record.Position));
            var retry = Over(record, new Operation(Op(1), change, RetryPosition: record.Position));

            Assert.Equal(isGone, IsFinal(first.Outcomes[0].Outcome));
            Assert.True(IsFinal(retry.Outcomes[0].Outcome));
            Assert.Equal(isGone ? 0 : 1, retry.Record.Recent.Finalized.Length);
        }
    }

    [Fact]
    public void A_deleted_creation_has_no_version_yet_to_come()
    {
        var tombstone = Record("", version: 3, ids: [100, 101, 102]) with { IsTombstone = true };
        var swap = new Change.CompareAndSwap(new ETag(Id(50), 4), Bytes("y"));

        var proposal = Over(tombstone, new Operation(Op(1), swap, FirstPosition: tombstone.Position));

        Assert.True(IsFinal(proposal.Outcomes[0].Outcome));
    }

    // An older try can be applied only while the ids reach back to its position. The finalization lasts at least as
    // long.
    [Fact]
    public void A_finalization_lasts_as_long_as_the_ids_that_reach_back_to_it()
    {
        var record = Record("x", version: 20, ids: [.. Enumerable.Range(100, 16)]);
        var since = record.Position;
        record = Over(record, new Operation(Op(1), Change("create"), RetryPosition: since)).Record;
        var next = 1000;
        while (record.ShowsAllSince(since))
        {
            Assert.NotNull(record.Recent.FindFinalized(Op(1)));
            record = Over(record, Other(next++, Put("y"))).Record;
        }

        Assert.Null(record.Recent.FindFinalized(Op(1)));
        Assert.True(next > 1000 + RecentOperations.IdsMin);
    }

    [Fact]
    public void Where_there_is_no_room_a_retry_that_changes_nothing_is_not_final()
    {
        var record = Record("there");
        Operation Retry(int number) => new(Op(number), Change("create"), record.Position);
        record = Over(record, [.. Enumerable.Range(1, RecentOperations.IdsMin).Select(Retry)]).Record;

        var proposal = Over(record, Retry(99));

        Assert.Equal(RecentOperations.IdsMin, record.Recent.Finalized.Length);
        Assert.False(Assert.IsType<Outcome.Refused>(proposal.Outcomes[0].Outcome).Final);
        Assert.True(proposal.NeedsAccept);
        Assert.Same(record, proposal.Record);
        Assert.True(IsRecovered(Over(record, Retry(1)).Outcomes[0].Outcome));
    }

    // Rule 19: if such a tombstone is erased, the floor is above its version. So no other try of a finalized operation
    // fits.
    [Fact]
    public void A_tombstone_finalizes_as_a_live_record_does()
    {
        var tombstone = Record("", version: 3, ids: [100, 101, 102]) with { IsTombstone = true };
        var refuse = new Change.Custom("refuse-as-99", default);

        var custom = Over(tombstone, new Operation(Op(1), refuse, tombstone.Position));
        var delete = Over(tombstone, new Operation(Op(1), new Change.Delete(null), tombstone.Position));

        Assert.True(IsFinal(custom.Outcomes[0].Outcome));
        Assert.True(IsFinal(delete.Outcomes[0].Outcome));
        Assert.NotNull(custom.Record.Recent.FindFinalized(Op(1)));
    }

    // The trap: X is paused with a first try. The retry at Y does not fit, the tombstone is erased at once, and X
    // continues.
    [Fact]
    public void A_try_that_a_paused_silo_holds_does_not_come_up_after_its_register_was_erased()
    {
        var cluster = new Cluster { Catalog = Catalog };
        var (x, y) = (cluster.Proposer(), cluster.Proposer(counter: 10));
        var since = cluster.WriteAndDelete(counter: 20).Core.Position!.Value;
        var operation = x.Operation(new Change.CompareAndSwap(new ETag(since.CreationId, 1), Bytes("late")));
        var first = x.Submit(operation with { FirstPosition = since });

        Assert.True(IsFinal(y.Do(operation with { RetryPosition = since })));
        Assert.Equal(ErasureResult.Erased, cluster.Eraser(counter: 90).Erase());
        x.Run();

        Assert.Equal("absent", Show(cluster));
        Assert.IsNotType<Outcome.Applied>(x.Answer(first));
    }

    [Fact]
    public void A_reason_of_the_application_s_own_is_stored_as_such()
    {
        var record = Record("there");
        var refuse = new Change.Custom("refuse-as-99", default);

        var proposal = Over(record, new Operation(Op(1), refuse, record.Position));

        var decoded = RecordCodec.Decode(RecordCodec.Encode(proposal.Record).Bytes);
        Assert.Equal(RefusalReason.Custom, decoded.Recent.FindFinalized(Op(1))!.Value.Refusal);
    }

    [Fact]
    public void Every_reason_can_be_stored()
    {
        foreach (var reason in Enum.GetValues<RefusalReason>())
        {
            var catalog = new ChangeCatalog(custom: new Dictionary<string, ChangeFunction>
            {
                ["refuse"] = (_, _) => new ChangeResult.Refuse(reason),
            });
            var record = Record("there");
            var retry = new Operation(Op(1), new Change.Custom("refuse", default), record.Position);

            var proposal = Proposal.Build(record, [new PendingOperation(1, retry)], catalog);

            var decoded = RecordCodec.Decode(RecordCodec.Encode(proposal.Record).Bytes);
            Assert.Equal(reason, decoded.Recent.FindFinalized(Op(1))!.Value.Refusal);
        }
    }

    // The position of a waiting try does not move past the version at which its operation was finalized.
    [Fact]
    public void A_finalized_operation_is_not_followed()
    {
        var record = Record("x", version: 20, ids: [.. Enumerable.Range(100, 16)]);
        var since = record.Position;
        var waiting = new PendingOperation(1, new(Op(1), Change("create"), FirstPosition: since));
        record = Over(record, new Operation(Op(1), Change("create"), RetryPosition: since)).Record;
        waiting.TrackChosen(record);
        for (var i = 0; i < 2 * RecentOperations.IdsMin; i++)
        {
            record = Over(record, Other(1000 + i, i == 5 ? new Change.Delete(null) : Put("y"))).Record;
            waiting.TrackChosen(record);
        }

        Assert.True(waiting.MayAlreadyBeIn(record));
    }

    private static Change Change(string kind) => kind switch
    {
        "create" => new Change.Create(Bytes("mine")),
        "swap-absent" => new Change.CompareAndSwap(ETag.Absent, Bytes("mine")),
        _ => new Change.Custom(kind, Bytes("mine")),
    };

    private static Operation Other(int number, Change change) => new(Op(number), change);

    private static Proposal Over(RegisterRecord record, params Operation[] operations) =>
        Proposal.Build(record, operations.Select((operation, i) => new PendingOperation(i + 1, operation)), Catalog);

    private static string Show(Cluster cluster) =>
        cluster.Proposer(counter: 1_000).Do(new Change.Read()) is Outcome.Applied { Current.Exists: false }
            ? "absent"
            : cluster.Read();

    private static bool IsFinal(Outcome outcome) =>
        outcome is Outcome.Refused { Final: true } or Outcome.Applied { Final: true };

    private static bool IsRecovered(Outcome outcome) =>
        outcome is Outcome.Refused { Recovered: true, Final: true } or Outcome.Applied { Recovered: true, Final: true };
}
