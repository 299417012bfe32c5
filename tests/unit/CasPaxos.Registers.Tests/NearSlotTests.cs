using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>The slot in the own process sends the values, unless it has just failed to.</summary>
public sealed class NearSlotTests
{
    private readonly Cluster _cluster = new();
    private readonly ManualClock _time = new();

    [Fact]
    public async Task After_a_miss_all_slots_send_their_values_for_a_second()
    {
        var (key, value) = (new RegisterKey("near"), new byte[500]);
        Slot[] slots = [.. _cluster.Acceptors.Select((inner, slot) => new Slot(inner, IsNear: slot == 0))];
        var client = new RegisterClient(_cluster.Configuration, slots, catalog: null, options: null, _time);
        _cluster.Acceptors[0].Down = true;
        await client.ExecuteAsync(key, RegisterClient.NewOperation(new Change.Put(value)), timeout: null);

        Assert.Equal([true, false], await ReadAsync());
        Assert.Equal([false], await ReadAsync());
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal([true, false], await ReadAsync());

        async Task<List<bool>> ReadAsync()
        {
            slots[1].Summarized.Clear();
            Assert.Equal(value, Assert.IsType<Outcome.Applied>(await client.GetAsync(key)).Current.Payload.ToArray());
            return slots[1].Summarized;
        }
    }

    private sealed record Slot(IAcceptor Inner, bool IsNear) : IAcceptor, INearAcceptor
    {
        /// <summary>For each reply, whether it was a summary.</summary>
        public List<bool> Summarized { get; } = [];

        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            var whole = Assert.Single(await Inner.AskAsync(batch, cancellationToken));
            var reply = Summaries.Shorten(batch[0].Key, batch[0].Request, whole, bytesMin: 0);
            Summarized.Add(reply is AcceptorReply.Summary);
            return [reply];
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            Inner.ScanAsync(request, cancellationToken);

        public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
            Inner.ConfigureAsync(configuration, cancellationToken);
    }
}
