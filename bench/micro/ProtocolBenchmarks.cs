using BenchmarkDotNet.Attributes;
using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;
using CasPaxos.Records;

namespace CasPaxos.Bench;

/// <summary>The pure rules, for a register with 128 bytes and the ids of 64 changes.</summary>
public class ProtocolBenchmarks
{
    private readonly Change _put = new Change.Put(Operations.Value(Random.Shared));
    private readonly AcceptorState[] _acceptors;
    private readonly Proposer _proposer;
    private readonly ReadOnlyMemory<byte> _encoded;
    private long _ticket;
    private Outcome? _outcome;

    public ProtocolBenchmarks()
    {
        var configuration = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);
        _acceptors = [.. configuration.Incarnations.Select(store => new StoreState(store, configuration).Of(null))];
        _proposer = new Proposer(
            Operations.Key(0), new(Guid.NewGuid()), 1, configuration, new(), ProposerSettings.Default, Random.Shared);
        for (var i = 0; i < ProposerSettings.Default.RecentIdsMin; i++)
        {
            Write();
        }

        _encoded = Encode();
    }

    [Benchmark(Description = "change: proposer and three acceptors")]
    public Outcome.Applied Write() => Execute(_put);

    [Benchmark(Description = "read: proposer and three acceptors")]
    public Outcome.Applied Read() => Execute(new Change.Read());

    [Benchmark(Description = "encode a record")]
    public Memory<byte> Encode() => RecordCodec.Encode(_proposer.LastChosen!).Bytes;

    [Benchmark(Description = "decode a record")]
    public RegisterRecord Decode() => RecordCodec.Decode(_encoded);

    private Outcome.Applied Execute(Change change)
    {
        _outcome = null;
        _proposer.Submit(++_ticket, new Operation(new OperationId(Guid.NewGuid()), change));
        CarryOut(_proposer.Admit());
        return _outcome as Outcome.Applied ?? throw new InvalidOperationException($"The outcome is '{_outcome}'.");
    }

    private void CarryOut(IReadOnlyList<Effect> effects)
    {
        for (var i = 0; i < effects.Count; i++)
        {
            if (effects[i] is Effect.Send send)
            {
                var (reply, persist) = Acceptor.Decide(_acceptors[send.Slot], send.Request);
                _acceptors[send.Slot] = persist ?? _acceptors[send.Slot];
                CarryOut(_proposer.Receive(send.Slot, send.Attempt, reply));
            }
            else if (effects[i] is Effect.Answer answer)
            {
                _outcome = answer.Outcome;
            }
        }
    }
}
