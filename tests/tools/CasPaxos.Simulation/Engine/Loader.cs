using System.Globalization;
using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>
/// Creates one register as the first restore of a cluster does (rule 49), while clients already use the cluster.
/// </summary>
internal sealed class Loader(World world, FirstLoad load, int node, int register, AcceptorRequest.Accept request)
    : IReplyTarget
{
    /// <summary>From this seed on, the seeds that change the configuration also load registers.</summary>
    public const long FirstSeed = 3_000_000_000;

    private readonly RegisterRecord _record = RecordCodec.Decode(request.Value);
    private SlotSet _accepted;
    private Action<Outcome>? _created;

    public int Node => node;

    public int Register => register;

    /// <summary>Call it when a controller knows that it has replaced one configuration by another.</summary>
    public static void Begin(World world, int node, Configuration before, Configuration after)
    {
        if (FirstLoad.Claim(before, after) is not { } load)
        {
            return;
        }

        // A creation would upset the sum of a counter. A file may have a key twice.
        var registers = Enumerable.Range(0, world.Scenario.Registers.Length)
            .Where(register => world.Scenario.Registers[register] != Usage.Counter)
            .OrderBy(register => world.Keys[register])
            .SelectMany(register => Enumerable.Repeat(register, world.Random.Chance(0.1) ? 2 : 1));
        foreach (var register in registers)
        {
            var value = world.Random.Between(100_000, 999_999).ToString(CultureInfo.InvariantCulture);
            if (load.Offer(world.Keys[register], Encoding.ASCII.GetBytes(value), world.Random.NextGuid()) is { } accept)
            {
                world.Events.After(
                    world.Random.NextDelay(1, 2 * world.Scenario.Faults.ReconfigureEvery),
                    new Loader(world, load, node, register, accept).Send);
            }
        }
    }

    public void Receive(int slot, long attempt, AcceptorReply reply)
    {
        _accepted = reply is AcceptorReply.Accepted ? _accepted.With(slot) : _accepted;
        if (_created is { } created && load.IsCreated(world.Keys[register], _accepted))
        {
            _created = null;
            world.Statistics.Add(Count.RegistersLoaded);
            world.Invariants.Answered(this, _record.Position);
            created(new Outcome.Applied(_record.ETag, _record.View));
        }
    }

    public override string ToString() => $"the load on node {node}";

    private void Send()
    {
        if (world.Settling)
        {
            return;
        }

        _created = world.Recorder.AddOpen(world, $"load {register}", register, new Change.Create(_record.Payload));
        foreach (var slot in load.Configuration.All)
        {
            var send = new Effect.Send(slot, Attempt: 1, request, load.Configuration);
            world.Invariants.Sent(this, send);
            world.Network.Send(this, send);
        }
    }
}
