using System.Collections.Concurrent;
using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>The bytes of one acceptor are damaged: two good copies outvote it (rule 21).</summary>
public sealed class DamageTests
{
    private static readonly RegisterKey Key = new("a register");

    [Theory]
    [InlineData(0)] // The format.
    [InlineData(8)] // The kind: a live register would be a deleted one.
    [InlineData(85)] // The version.
    [InlineData(400)] // Beyond the part that listings read.
    public async Task A_damaged_copy_changes_no_read_and_no_listing(int bit)
    {
        var cluster = new Cluster();
        var put = await cluster.Client().PutAsync(Key, Bytes(new string('x', 100)));
        await cluster.CalledAsync(2 * 3);
        cluster.Acceptors[1].FlipsBit = bit;
        var alarms = new ConcurrentBag<RegisterAlarm>();

        for (var i = 0; i < 30; i++)
        {
            var client = cluster.Client();
            client.Alarmed += alarms.Add;
            var read = await client.GetAsync(Key);
            var named = Assert.Single((await client.ListAsync("")).Registers);
            var whole = Assert.Single((await client.ListAsync(new ListQuery("") { WithValues = true })).Registers);

            Assert.Equal(Text(put), Text(read));
            Assert.Equal(Assert.IsType<Outcome.Applied>(put).ETag, named.ETag);
            Assert.Equal(100, whole.Value.Length);
        }

        Assert.NotEmpty(alarms);
        Assert.All(alarms, alarm => Assert.Equal((AlarmKind.DamagedValue, Key), (alarm.Kind, alarm.Key)));
    }

    [Fact]
    public async Task With_too_few_good_copies_operations_fail_and_say_why()
    {
        var cluster = new Cluster();
        await cluster.Client().PutAsync(Key, Bytes("one"));
        await cluster.CalledAsync(2 * 3); // A slot without the value would count as a good copy.
        cluster.Acceptors[0].FlipsBit = cluster.Acceptors[1].FlipsBit = 85;

        var read = Assert.IsType<Outcome.Unavailable>(await cluster.Client().GetAsync(Key));
        var put = Assert.IsType<Outcome.Unavailable>(await cluster.Client().PutAsync(Key, Bytes("two")));

        Assert.True(read.Unreadable);
        Assert.Contains("2 of 3 replicas fail their checksums", put.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Sweeps_replace_a_damaged_value()
    {
        var cluster = new Cluster();
        var client = cluster.Client();
        await client.PutAsync(Key, Bytes("one"));
        await cluster.CalledAsync(2 * 3);
        cluster.Acceptors[1].FlipsBit = 85;

        var first = await client.EraseDeletedAsync("", TimeSpan.Zero);
        var second = await client.EraseDeletedAsync("", TimeSpan.Zero);

        Assert.Equal((0, 1), (first.Repaired, second.Repaired));
    }

    // The memory of a proposer was reset to an earlier state, so it has used one ballot for two values.
    [Fact]
    public async Task Two_values_for_one_ballot_fail_and_alarm()
    {
        var cluster = new Cluster();
        var ballot = new Ballot(5, new ProposerId(Guid.NewGuid()));
        for (var slot = 0; slot < 2; slot++)
        {
            var record = RegisterRecord.None with { Version = 1, IsTombstone = false, Payload = Bytes($"{slot}") };
            var value = RecordCodec.Encode(record).Bytes;
            new ValueChecksum(Key).Write(value.Span, ballot);
            await cluster.Acceptors[slot].AskAsync(
                [new AcceptorCall(Key, new AcceptorRequest.Accept(1, ballot, value, Ballot.Zero))], default);
        }

        cluster.Acceptors[2].Down = true;
        var alarms = new ConcurrentBag<RegisterAlarm>();
        var client = cluster.Client();
        client.Alarmed += alarms.Add;

        Assert.True(Assert.IsType<Outcome.Unavailable>(await client.GetAsync(Key)).Unreadable);
        Assert.True(Assert.IsType<Outcome.Unavailable>(await client.PutAsync(Key, Bytes("three"))).Unreadable);
        Assert.Equal(Key, Assert.Single((await client.ListAsync("")).Unreadable).Key);
        Assert.Equal(AlarmKind.Contradiction, Assert.Single(alarms).Kind);
    }
}
