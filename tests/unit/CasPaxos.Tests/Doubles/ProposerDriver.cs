using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Tests;

/// <summary>One proposer instance, driven by hand.</summary>
internal sealed class ProposerDriver(Cluster cluster, string register, Proposer core, int name)
    : Driver(cluster, register)
{
    private readonly Dictionary<long, Outcome> _answers = [];
    private long _tickets;

    public Proposer Core { get; } = core;

    /// <summary>If false, new attempts wait for <see cref="Admit"/>.</summary>
    public bool HasRoom { get; set; } = true;

    /// <summary>The requests for room, in order.</summary>
    public List<Effect.RequestAdmission> Entered { get; } = [];

    /// <summary>True if the proposer has asked for room, and has not given it back.</summary>
    public bool IsInside { get; private set; }

    /// <summary>Every ballot that it has ever sent in a prepare or an accept.</summary>
    public IEnumerable<Ballot> Ballots => Sent.Select(letter => letter.Request switch
    {
        AcceptorRequest.Prepare prepare => prepare.Ballot,
        AcceptorRequest.Accept accept => accept.Ballot,
        _ => Ballot.Zero,
    });

    protected override bool IsIdle => Core.IsIdle;

    /// <summary>Makes the operation for a change, with a new id.</summary>
    public Operation Operation(Change change, int? number = null)
    {
        var own = number ?? (name * 100_000) + (int)_tickets + 1;
        return new Operation(Make.Op(own), change);
    }

    /// <summary>Submits and returns the ticket.</summary>
    public long Submit(Change change) => Submit(Operation(change));

    public long Submit(Operation operation)
    {
        Carry(Core.Submit(++_tickets, operation));
        return _tickets;
    }

    /// <summary>Submits, delivers everything, and returns the answer.</summary>
    public Outcome Do(Change change) => Do(Operation(change));

    public Outcome Do(Operation operation)
    {
        var ticket = Submit(operation);
        Run();
        return Answer(ticket) ?? throw new InvalidOperationException("At rest and not answered.");
    }

    /// <summary>Submits a change. All messages reach these slots and no other, until there is an answer.</summary>
    public Outcome DoThrough(Change change, params int[] quorum)
    {
        var ticket = Submit(change);
        for (var i = 0; i < 100 && Answer(ticket) is null; i++)
        {
            var attempt = Sent[^1].Attempt;
            if (Requests.Any(letter => letter.Attempt == attempt && quorum.Contains(letter.Slot)))
            {
                Exchange(quorum);
            }
            else
            {
                Fire();
            }
        }

        return Answer(ticket) ?? throw new InvalidOperationException("Not answered.");
    }

    /// <summary>Makes a number of changes, each in its own round.</summary>
    public void DoMany(int count, string letter)
    {
        for (var i = 0; i < count; i++)
        {
            Assert.IsType<Outcome.Applied>(Do(Make.Append(letter)));
        }
    }

    /// <summary>The slots whose value was found damaged, each time.</summary>
    public List<int> Damaged { get; } = [];

    /// <summary>The ballots that had two contents.</summary>
    public List<Ballot> Contradicted { get; } = [];

    /// <summary>Null if there is no answer yet.</summary>
    public Outcome? Answer(long ticket) => _answers.GetValueOrDefault(ticket);

    public Outcome? Abandon(long ticket)
    {
        Carry(Core.Abandon(ticket, "The caller has no more time."));
        return Answer(ticket);
    }

    public Outcome? AbandonUnsent(long ticket)
    {
        Carry(Core.AbandonUnsent(ticket, "The caller has too little time."));
        return Answer(ticket);
    }

    /// <summary>How long attempts take, as the host would have measured it.</summary>
    public TimeSpan AttemptDuration { get; set; }

    public void Admit() => Carry(Core.Admit(AttemptDuration));

    public void Reconfigure(Configuration configuration) => Carry(Core.Reconfigure(configuration));

    protected override IReadOnlyList<Effect> Receive(int slot, long attempt, AcceptorReply reply) =>
        Core.Receive(slot, attempt, reply);

    protected override IReadOnlyList<Effect> TimerFired(long timer) => Core.TimerFired(timer);

    protected override void Take(Effect effect)
    {
        switch (effect)
        {
            case Effect.RequestAdmission requestAdmission:
                Assert.False(IsInside, "It asks for room twice.");
                IsInside = true;
                Entered.Add(requestAdmission);
                if (HasRoom)
                {
                    Admit();
                }

                break;
            case Effect.ReleaseAdmission:
                Assert.True(IsInside, "It leaves where it is not.");
                IsInside = false;
                break;
            case Effect.Damaged damaged:
                Damaged.Add(damaged.Slot);
                break;
            case Effect.NearSlotMissed:
                break;
            case Effect.Contradicted contradicted:
                Contradicted.Add(contradicted.Ballot);
                break;
            default:
                var answer = Assert.IsType<Effect.Answer>(effect);
                Assert.True(_answers.TryAdd(answer.Ticket, answer.Outcome), "An operation was answered twice.");
                break;
        }
    }
}

/// <summary>Drives one task, such as an erasure.</summary>
internal class TaskDriver<TResult>(Cluster cluster, string register, RegisterTask core) : Driver(cluster, register)
    where TResult : Effect
{
    /// <summary>The effect that ended the task.</summary>
    protected TResult? Last { get; private set; }

    protected override bool IsIdle => core.IsDone;

    public void Begin() => Carry(core.Begin());

    /// <summary>Begins, delivers everything, and returns the result.</summary>
    protected TResult Finish()
    {
        Begin();
        Run();
        return Last!;
    }

    protected override IReadOnlyList<Effect> Receive(int slot, long attempt, AcceptorReply reply) =>
        core.Receive(slot, attempt, reply);

    protected override IReadOnlyList<Effect> TimerFired(long timer) => core.TimerFired(timer);

    protected override void Take(Effect effect)
    {
        Assert.Null(Last);
        Last = Assert.IsType<TResult>(effect);
    }
}

/// <summary>Drives one erasure.</summary>
internal sealed class EraserDriver(Cluster cluster, string register, Eraser core)
    : TaskDriver<Effect.Erasure>(cluster, register, core)
{
    public ErasureResult? Result => Last?.Result;

    public ErasureResult Erase() => Finish().Result;
}

/// <summary>Drives one rewrite.</summary>
internal sealed class RewriterDriver(Cluster cluster, string register, Rewriter core)
    : TaskDriver<Effect.Rewrite>(cluster, register, core)
{
    public Effect.Rewrite? Result => Last;

    public RewriteResult Rewrite() => Finish().Result;
}
