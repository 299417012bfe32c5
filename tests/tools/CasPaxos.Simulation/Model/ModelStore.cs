using CasPaxos.Acceptors;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>The durable state of one slot of the model.</summary>
internal sealed record ModelStore(StoreState State, AcceptorRow? Row = null)
{
    public Ballot Accepted => Row?.Accepted ?? Ballot.Zero;

    /// <summary>What a read answers if this slot has the highest ballot of a quorum.</summary>
    public Sight Sight => Sight.Of(Accepted.IsZero ? Snapshot.Absent : RecordCodec.Decode(Row!.Value).View);

    /// <summary>Makes the stores of all slots; see <see cref="ModelScenario.Before"/>.</summary>
    public static ModelStore[] After(string operations, int behind)
    {
        ModelStore[] stores = [.. Enumerable.Range(1, 4).Select(
            number => new ModelStore(new StoreState(ModelScenario.Id(number)).Adopt(ModelScenario.First)))];
        for (var i = 0; i < operations.Length; i++)
        {
            var proposer = new ModelProposer($"{operations[i]}", roundsMax: 2, counter: 3 * i);
            proposer.Take(Move.Begins);
            for (var request = 0; request < proposer.Sent.Count; request++)
            {
                var send = proposer.Sent[request];
                if (send.Slot != behind || i < operations.Length - 1)
                {
                    (stores[send.Slot], var reply) = stores[send.Slot].Handle(send);
                    proposer.Take(new Replied(request, reply));
                }
            }
        }

        return stores;
    }

    /// <summary>Decides on a request. If the store is behind, the sender first gives it its configuration.</summary>
    public (ModelStore After, AcceptorReply Reply) Handle(Effect.Send send)
    {
        var state = State.Adopt(send.Configuration);
        var (reply, persist) = Acceptor.Decide(state.Of(Row), send.Request);
        return persist is { } next
            ? (new(state with { Floors = new Floors(next.Floor, next.VersionFloor) }, next.Row), reply)
            : (new(state, Row), reply);
    }
}
