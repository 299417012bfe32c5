using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Proposers;

namespace CasPaxos.Simulation;

/// <summary>A mistaken process, which asks a team for promises about a register of another team (rule P1).</summary>
internal sealed class Stray(int register) : IReplyTarget
{
    public int Node => 0;

    public int Register => register;

    public static void BeginLater(World world) =>
        world.Events.After(world.Random.NextInt64(100 * Scenario.Millisecond), () =>
        {
            if (world.Settling)
            {
                return;
            }

            var (known, stray) = (world.Nodes[0].Configuration, new Stray(world.Random.Next(world.Keys.Length)));
            var ballot = new Ballot(world.Events.Now, new ProposerId(world.Random.NextGuid()));
            foreach (var slot in known.All.Except(known.For(world.Keys[stray.Register]).All))
            {
                var prepare = new AcceptorRequest.Prepare(known.Epoch, ballot);
                world.Network.Send(stray, new Effect.Send(slot, Attempt: 1, prepare, known));
            }

            BeginLater(world);
        });

    public void Receive(int slot, long attempt, AcceptorReply reply)
    {
        // The judge sees what the stores have done.
    }

    public override string ToString() => "a mistaken process";
}
