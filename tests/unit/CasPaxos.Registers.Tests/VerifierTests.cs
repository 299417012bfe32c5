using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>
/// A copy is written as its ballot and its value, such as <c>2b</c>. The value <c>x</c> is a tombstone, <c>!</c> marks
/// damage, <c>p</c> is only a promise, and <c>-</c> is no row.
/// </summary>
public sealed class VerifierTests
{
    private static readonly RegisterKey Key = new("key");

    private readonly Cluster _cluster = new();

    [Theory]
    [InlineData("2b 2b -", "2 Missing")]
    [InlineData("2b 2b p", "2 Missing")]
    [InlineData("1a 2b 2b", "0 Behind")]
    [InlineData("1a 1a 2b", "0 Behind, 1 Behind")]
    [InlineData("2b 2b! 2b", "1 Damaged")]
    [InlineData("2a 2b 2b", "0 Contradictory")]
    [InlineData("2b! 1a 2b", "0 Damaged, 1 Behind")]
    public async Task A_bad_copy_is_named_and_gets_the_newest_value_with_its_etag(string copies, string expected)
    {
        await StoreAsync(copies);

        var found = await VerifyAsync(repair: false);
        Assert.Equal(0, _cluster.Acceptors.Sum(acceptor => acceptor.WriteBatches));
        var repaired = await VerifyAsync(repair: true);

        Assert.Equal(expected, Describe(found));
        Assert.Equal(found.Select(finding => finding with { Repaired = true }), repaired);
        Assert.Empty(await VerifyAsync(repair: false));
        var read = await _cluster.Client().GetAsync(Key);
        Assert.Equal(("b", RecordOf("2b").ETag), (Text(read), Assert.IsType<Outcome.Applied>(read).ETag));
    }

    [Theory]
    [InlineData("2b 2b 2b", "")]
    [InlineData("p - p", "")]
    [InlineData("2x - -", "")]
    [InlineData("1a - -", "0 Orphan")]
    [InlineData("1a! - -", "0 Damaged")]
    [InlineData("2a 2b 1a", "0 Contradictory, 1 Contradictory, 2 Behind")]
    [InlineData("2b! 2b! 1a", "0 Damaged, 1 Damaged")]
    public async Task A_repair_never_guesses(string copies, string expected)
    {
        await StoreAsync(copies);
        var before = await AcceptedAsync();

        var found = await VerifyAsync(repair: true);

        Assert.Equal(expected, Describe(found));
        Assert.DoesNotContain(found, finding => finding.Repaired);
        Assert.Equal(before, await AcceptedAsync());
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public async Task A_lone_copy_is_an_orphan_unless_its_slot_has_the_votes_of_a_quorum(int heavy, bool isChosen)
    {
        await StoreAsync("1a - -");
        var (_, found) = await new CopyReader(_cluster.Client()).ReadOneAsync(Key, default);
        var half = Half.Of(SlotSet.First(3), heavy == 0 ? [3, 1, 1] : [1, 3, 1]);

        var copies = new RegisterCopies(Key, half, [.. found.Rows], counterLimit: long.MaxValue);

        Assert.Equal(
            (isChosen, isChosen, isChosen ? CopyState.Current : CopyState.Orphan),
            (copies.IsAgreed, copies.MayRepair, copies.States[0]));
    }

    [Fact]
    public async Task A_repair_that_cannot_reach_the_newest_copy_writes_no_older_one()
    {
        await StoreAsync("1a 1a 2b");
        var before = await AcceptedAsync();
        _cluster.Acceptors[2].RefusesWrites = true;

        Assert.Equal("0 Behind, 1 Behind", Describe(await VerifyAsync(repair: true)));
        Assert.Equal(before, await AcceptedAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_accept_in_flight_is_no_finding(bool anotherSlotFails)
    {
        _cluster.Acceptors[0].RefusesWrites = anotherSlotFails;
        await StoreAsync("2b 2b 1a");
        var release = _cluster.Acceptors[2].Hold();

        var verifying = VerifyAsync(repair: false);
        await Wait.UntilAsync(() => _cluster.Acceptors[2].Batches > 0 || verifying.IsCompleted);
        await StoreAsync("- - 2b");
        release();

        Assert.Empty(await verifying);
    }

    [Fact]
    public async Task A_slot_that_does_not_answer_is_neither_current_nor_behind()
    {
        await StoreAsync("2b 2b 2b");
        _cluster.Acceptors[1].Down = true;
        var report = new VerificationReport();

        Assert.Empty(await VerifyAsync(repair: true, report));
        var inspection = await Inspection.TakeAsync(_cluster.Client(), Key, default);

        Assert.Equal([true, false, true], report.Slots.Select(slot => slot.Complete));
        Assert.Equal([0, 1, 0], report.Slots.Select(slot => slot.Unanswered));
        Assert.Equal(
            (false, $"{RecordOf("2b").ETag}", 1), (inspection.AllAgree, inspection.Chosen, inspection.Silent[0]));
    }

    [Fact]
    public async Task A_stored_verification_continues_where_it_has_stopped()
    {
        var (writer, client, begun) = (_cluster.ClientWithout(1), _cluster.Client(), new VerificationReport());
        for (var i = 0; i < 1500; i++)
        {
            Assert.IsType<Outcome.Applied>(await writer.PutAsync(new RegisterKey($"{i}"), Bytes("ab")));
        }

        await new Verifier(client, new Pace(client.Time), repair: false).RunAsync(begun, default).FirstAsync();
        await new VerificationRecord().With(begun).WriteAsync(client, default);
        var report = (await VerificationRecord.ReadAsync(client, default)).Running!;

        Assert.Equal(500, (await VerifyAsync(repair: false, report)).Count);
        Assert.Equal((1500, 3000), (report.Registers, report.ValueBytes));
        Assert.Equal([0, 1500, 0], report.Slots.Select(slot => slot.Behind));
    }

    [Fact]
    public async Task An_export_names_a_register_that_damage_hides_and_goes_on()
    {
        await StoreAsync("2b! 2b! 2b");
        var client = _cluster.Client(new() { Timeout = TimeSpan.FromSeconds(1) });
        await _cluster.Client().PutAsync(new RegisterKey("later"), Bytes("v"));

        var lines = await Exporter.ReadAsync(client, "", null, new Pace(client.Time)).SingleAsync();

        Assert.Equal([("key", true), ("later", false)], lines.Select(line => (line.Key!, line.Unreadable is not null)));
    }

    private static string Describe(List<Finding> findings) =>
        string.Join(", ", findings.Select(finding => $"{finding.Slot} {finding.State}"));

    private static RegisterRecord RecordOf(string copy) => new(
        copy[0] - '0', Guid.AllBitsSet, 1, copy[1] == 'x', Bytes(copy[1..2].Trim('x')), RecentOperations.None);

    private ValueTask<List<Finding>> VerifyAsync(bool repair, VerificationReport? report = null) =>
        new Verifier(_cluster.Client(), new Pace(TimeProvider.System), repair)
            .RunAsync(report ?? new(), default).SelectMany(page => page).ToListAsync();

    private async Task<IEnumerable<string?>> AcceptedAsync() =>
        (await Inspection.TakeAsync(_cluster.Client(), Key, default)).Copies.Select(copy => copy.Accepted);

    private async Task StoreAsync(string copies)
    {
        foreach (var (slot, copy) in copies.Split(' ').Index().Where(one => one.Item != "-"))
        {
            var ballot = new Ballot(copy[0], new ProposerId(Guid.AllBitsSet));
            AcceptorRequest request = new AcceptorRequest.Prepare(1, ballot);
            if (copy != "p")
            {
                var value = RecordCodec.Encode(RecordOf(copy)).Bytes.ToArray();
                new ValueChecksum(Key).Write(value, ballot);
                value[^1] ^= (byte)copy.Count(letter => letter == '!');
                request = new AcceptorRequest.Accept(1, ballot, value, Ballot.Zero);
            }

            await _cluster.Acceptors[slot].Inner.AskAsync([new AcceptorCall(Key, request)], default);
        }
    }
}
