using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Proposers;

namespace CasPaxos.Simulation;

/// <summary>
/// Carries the messages of one <see cref="Cleaning"/> (rules P6 and P7). Its result is taken at any moment, and may be
/// recorded many epochs later.
/// </summary>
internal sealed class CleaningRun(World world, Cleaning cleaning)
{
    private Configuration Configuration => cleaning.Configuration;

    public void Begin(Action<Cleaning> ended)
    {
        cleaning.Slots.ToList().ForEach(slot => List(slot, after: null));
        var most = world.Random.Pick<long>([1, 3, 3, 3, 100]) * Scenario.Millisecond;
        world.Events.After(world.Random.NextInt64(most), () => ended(cleaning));
    }

    private void List(int slot, RegisterKey? after)
    {
        var most = world.Random.Chance(0.05) ? 20 * Scenario.Millisecond : world.Scenario.LatencyMax;
        world.Events.After(world.Random.NextDelay(1, most), () =>
        {
            if (world.FindStore(Configuration.Incarnations[slot]) is not { IsUp: true } store
                || store.List(Configuration.Epoch, after, world.Random.Between(1, 6)) is not var (keys, isLast, _))
            {
                return;
            }

            var rows = from key in keys
                       let row = store.Stored(Array.IndexOf(world.Keys, key)).Row!
                       select new CopiedRow(key, row.Accepted, row.Value);
            foreach (var key in cleaning.Add(slot, rows, isLast))
            {
                var drop = new Drop(cleaning, key, Array.IndexOf(world.Keys, key));
                world.Network.Send(drop, new Effect.Send(slot, Attempt: 1, cleaning.Drop, Configuration));
            }

            if (!isLast)
            {
                List(slot, keys[^1]);
            }
        });
    }

    private sealed class Drop(Cleaning cleaning, RegisterKey key, int register) : IReplyTarget
    {
        public int Node => 0;

        public int Register => register;

        public void Receive(int slot, long attempt, AcceptorReply reply) => cleaning.OnReply(slot, key, reply);

        public override string ToString() => "a cleaning";
    }
}
