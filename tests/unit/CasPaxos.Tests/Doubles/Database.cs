using System.Collections.Immutable;
using CasPaxos.Acceptors;

namespace CasPaxos.Tests;

/// <summary>The content of an acceptor's disk at one moment.</summary>
internal sealed record Stored(
    long Epoch, Ballot Floor, long VersionFloor, ImmutableDictionary<string, AcceptorRow> Rows)
{
    public static readonly Stored Empty = new(1, Ballot.Zero, 0, ImmutableDictionary<string, AcceptorRow>.Empty);

    public AcceptorState Of(string register) => new(Epoch, Floor, Rows.GetValueOrDefault(register), VersionFloor);

    public Stored With(string register, AcceptorState state) => new(
        state.Epoch,
        state.Floor,
        state.VersionFloor,
        state.Row is { } row ? Rows.SetItem(register, row) : Rows.Remove(register));
}

/// <summary>An acceptor that persists before it replies, as the real stores do.</summary>
internal sealed class Database
{
    public Stored Current { get; private set; } = Stored.Empty;

    public int Writes { get; private set; }

    /// <summary>If set, the acceptor promises in memory, as a node does.</summary>
    public PromiseMemory? Memory { get; set; }

    public AcceptorReply Handle(string register, AcceptorRequest request)
    {
        var decision = Memory?.Decide(new RegisterKey(register), Current.Of(register), request, Ballot.CounterMax / 2)
            ?? Acceptor.Decide(Current.Of(register), request);
        Memory?.Commit();
        if (decision.Persist is { } state)
        {
            Current = Current.With(register, state);
            Writes++;
        }

        return decision.Reply;
    }

    /// <summary>Replaces the content of the disk.</summary>
    public void Restore(Stored other) => Current = other;
}
