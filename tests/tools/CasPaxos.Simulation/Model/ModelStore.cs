using System.Collections.Immutable;
using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>The state of one slot of the model.</summary>
internal sealed record ModelStore(StoreState State, AcceptorRow? Row = null)
{
    /// <summary>Its promises in memory; null if it writes each promise into the row.</summary>
    public ModelMemory? Memory { get; init; }

    /// <summary>Everything that can still have an influence.</summary>
    public object Essence => (State, Row, Memory?.IsRestarted, Memory?.Rebuild());

    /// <summary>The floors of its listing.</summary>
    public Floors Listed => PromiseMemory.Listed(State.Floors, Memory?.Rebuild().Ceiling ?? 0);

    public Ballot Accepted => Row?.Accepted ?? Ballot.Zero;

    /// <summary>What a read answers if this slot has the highest ballot of a quorum.</summary>
    public Sight Sight => Sight.Of(Accepted.IsZero ? Snapshot.Absent : RecordCodec.Decode(Row!.Value).View);

    /// <summary>Makes the stores of all slots; see <see cref="ModelScenario.Before"/>.</summary>
    public static ModelStore[] After(Configuration first, string operations, int behind)
    {
        ModelStore[] stores = [.. Enumerable.Range(1, 4).Select(
            number => new ModelStore(new StoreState(ModelScenario.Id(number)).Adopt(first)))];
        for (var i = 0; i < operations.Length; i++)
        {
            var proposer = new ModelProposer(first, $"{operations[i]}", roundsMax: 2, counter: 3 * i);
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
        var before = state.Of(Row);
        if (send is { Attempt: ModelController.Install, Request: AcceptorRequest.Accept copy })
        {
            var installs = new Installs(Guid.Empty, cells: 1);
            var row = installs.Decide(
                before, copy.Epoch, installs.Begin(), new CopiedRow(ModelScenario.Key, copy.Ballot, copy.Value));
            return (this with { State = state, Row = row ?? Row }, new AcceptorReply.Accepted(copy.Ballot));
        }

        var (reply, persist) = Memory?.Rebuild().Decide(ModelScenario.Key, before, send.Request, Memory.Clock)
            ?? Acceptor.Decide(before, send.Request);
        var next = persist ?? before;
        var after = new ModelStore(state with { Floors = new Floors(next.Floor, next.VersionFloor) }, next.Row);
        return (after with { Memory = Memory?.With(before, send.Request) }, reply);
    }
}

/// <summary>The promises in memory of one slot. The shipped class cannot be copied, so it is rebuilt.</summary>
/// <param name="Clock">The clock of the store; see <see cref="ModelScenario.Clock"/>.</param>
/// <param name="Opened">The ceiling when the store was opened.</param>
/// <param name="IsRestarted">True if the store has lost its memory before.</param>
internal sealed record ModelMemory(long Clock, long Opened = 0, bool IsRestarted = false)
{
    private ImmutableArray<(AcceptorState State, AcceptorRequest Request)> Decided { get; init; } = [];

    public ModelMemory With(AcceptorState state, AcceptorRequest request) =>
        this with { Decided = Decided.Add((state, request)) };

    public ModelMemory Restart() => new(Clock, Rebuild().Ceiling, IsRestarted: true);

    public PromiseMemory Rebuild()
    {
        var memory = new PromiseMemory(Opened, cells: 1, exemptBytes: 1_000, lead: 5);
        foreach (var (state, request) in Decided)
        {
            memory.Decide(ModelScenario.Key, state, request, Clock);
            memory.Commit();
        }

        return memory;
    }
}
