using CasPaxos.Acceptors;

namespace CasPaxos.Registers.Proposers;

/// <summary>A message for the proposer of one register.</summary>
internal closed record Mail
{
    public sealed record Submitted(
        long Ticket, Operation Operation, Demand Demand, TaskCompletionSource<Outcome> Call, RequestTraces? Traces)
        : Mail;

    public sealed record Replied(int Slot, long Attempt, AcceptorReply Reply) : Mail
    {
        /// <summary>What went wrong, for an operator; null if the slot works.</summary>
        public string? Failure => Reply switch
        {
            AcceptorReply.Failed failed => failed.Reason,
            AcceptorReply.Denied denied => denied.Reason,
            AcceptorReply.Behind behind => $"it has configuration epoch {behind.Epoch}, but this client a newer one",
            _ => null,
        };
    }

    public sealed record Abandoned(long Ticket, string Reason) : Mail;

    public sealed record Unsent(long Ticket, string Reason) : Mail;

    public sealed record Admitted : Mail;

    public sealed record Learned : Mail;

    public sealed record TimerFired : Mail;
}
