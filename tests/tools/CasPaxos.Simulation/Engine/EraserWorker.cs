using CasPaxos.Acceptors;
using CasPaxos.Erasing;
using CasPaxos.Proposers;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>
/// Repeatedly tries to erase registers, one at a time. If an eraser crashes, nobody continues its work.
/// </summary>
internal sealed class EraserWorker(World world, int index)
{
    public void Begin() => world.Events.After(world.Random.NextDelay(1, 2 * world.Scenario.EraseEvery), Erase);

    private void Erase()
    {
        if (world.Settling)
        {
            return;
        }

        var node = world.Random.Between(0, world.Nodes.Length - 1);
        var register = world.Random.Between(0, world.Scenario.Registers.Length - 1);
        if (world.Random.Chance(0.3))
        {
            new Sweep(world, node, register).Begin();
            Begin();
            return;
        }

        if (world.Scenario.ErasesAtOnce)
        {
            Erase(node, register, tombstone: null);
        }
        else if (See(register) is { } tombstone)
        {
            world.Events.After(world.Scenario.Retention, () => Erase(node, register, tombstone));
        }
        else
        {
            Begin();
        }
    }

    /// <summary>
    /// Returns the position of the tombstone that a slot holds; null if the slot holds anything else.
    /// </summary>
    private Position? See(int register)
    {
        var row = world.Random.Pick<Database>(world.Databases).Stored(register).Row;
        return row is { Accepted.IsZero: false }
            && new ValueChecksum(world.Keys[register]).IsHeadIntact(row.Value.Span, row.Accepted)
            && RecordCodec.DecodeHead(row.Value.Span) is { IsTombstone: true } head
            ? head.Position
            : null;
    }

    private void Erase(int node, int register, Position? tombstone)
    {
        var eraser = new Eraser(
            world.Keys[register],
            new ProposerId(world.Random.NextGuid()),
            world.Random.NextInt64(20),
            world.Nodes[node].Configuration,
            world.Scenario.Settings,
            tombstone);
        new TaskRun(world, $"eraser {index}", node, register, eraser, Ended).Begin();
    }

    private void Ended(Effect? end)
    {
        switch (end)
        {
            case null:
                world.Statistics.Add(Count.EraserCrashes);
                break;
            case Effect.Erasure { Result: ErasureResult.Erased }:
                world.Statistics.Add(Count.RegistersErased);
                break;
            case Effect.Erasure { Result: ErasureResult.Incomplete }:
                world.Statistics.Add(Count.ErasuresIncomplete);
                break;
            case Effect.Erasure { Result: ErasureResult.TooYoung }:
                world.Statistics.Add(Count.ErasuresTooYoung);
                break;
        }

        Begin();
    }

    /// <summary>
    /// Erases a row that holds only a promise, at one slot, even if a proposer still relies on this promise.
    /// </summary>
    private sealed class Sweep(World world, int node, int register) : IReplyTarget
    {
        public int Node => node;

        public int Register => register;

        public void Begin()
        {
            var configuration = world.Nodes[node].Configuration;
            var slots = Enumerable.Range(0, configuration.Members.Length).Where(configuration.All.Contains);
            var slot = slots.ElementAt(world.Random.Between(0, configuration.Slots - 1));
            var accepted = BallotAt(world.FindStore(configuration.Incarnations[slot]));
            var erase = new AcceptorRequest.Erase(configuration.Epoch, accepted, Version: 0);
            world.Network.Send(this, new Effect.Send(slot, Attempt: 1, erase, configuration));
        }

        /// <summary>
        /// Zero. In a scenario that also erases live registers: the ballot that such a register has accepted.
        /// </summary>
        private Ballot BallotAt(Database? store) =>
            world.Scenario.ErasesLive
            && store?.Stored(register).Row is { Accepted.IsZero: false } row
            && !RecordCodec.IsTombstone(row.Value.Span)
                ? row.Accepted
                : Ballot.Zero;

        public void Receive(int slot, long attempt, AcceptorReply reply) =>
            world.Statistics.Add(Count.PromisesSwept, reply is AcceptorReply.Erased ? 1 : 0);

        public override string ToString() => $"sweep on node {node}";
    }
}
