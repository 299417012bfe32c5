using CasPaxos.Proposers;

namespace CasPaxos.Registers.Proposers;

/// <summary>The calls that wait for one proposer. Not safe for concurrent use.</summary>
internal sealed class OpenCalls
{
    private readonly Dictionary<long, Mail.Submitted> _calls = [];

    /// <summary>The size of the latest value that a call has brought, in bytes.</summary>
    public int LatestBytes { get; private set; }

    public bool IsEmpty => _calls.Count == 0;

    public Demand LatestDemand { get; private set; }

    /// <summary>True once a value was replaced. A register that was only created or read may never return.</summary>
    public bool HasReplaced { get; private set; }

    public void Add(Mail.Submitted call)
    {
        _calls.Add(call.Ticket, call);
        LatestBytes = CallMemory.BytesOf(call.Operation);

        // An overloaded silo refuses activations. The calls that wait already must not share that fate.
        LatestDemand = call.Demand.Work == Work.Activation && _calls.Count > 1 ? LatestDemand : call.Demand;
    }

    public void Answer(Effect.Answer answer)
    {
        Invariant.Require(_calls.Remove(answer.Ticket, out var call), "each call is answered once");
        HasReplaced |= answer.Outcome is Outcome.Applied { Created: false } && !call.Operation.Change.IsRead;
        call.Call.SetResult(answer.Outcome);
    }

    /// <summary>Ends all calls, also those that are still in the mail.</summary>
    public void Fail(Exception exception, IEnumerable<Mail> unread)
    {
        foreach (var call in _calls.Values.Concat(unread.OfType<Mail.Submitted>()))
        {
            if (exception is InvariantException broken)
            {
                call.Call.TrySetResult(OutcomeAfter(broken, call.Operation));
            }
            else
            {
                call.Call.TrySetException(exception);
            }
        }
    }

    /// <summary>
    /// Nothing that a broken proposer remembers can be trusted. So any change may have been sent, and its retry must
    /// look back to the earliest position that there is.
    /// </summary>
    public static Outcome OutcomeAfter(InvariantException broken, Operation operation) => operation.Change.IsRead
        ? new Outcome.Unavailable(broken.Message)
        : new Outcome.Unknown(operation.Id, RetryPosition: default, broken.Message);
}
