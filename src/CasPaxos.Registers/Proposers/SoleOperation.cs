using CasPaxos.Acceptors;
using CasPaxos.Proposers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Proposers;

/// <summary>Runs one operation on a proposer of its own, for a caller that must see each message.</summary>
/// <param name="key">The register.</param>
/// <param name="proposer">A new proposer.</param>
/// <param name="stripe">The stripe of the register.</param>
/// <param name="time">The clock.</param>
internal sealed class SoleOperation(RegisterKey key, Proposer proposer, Stripe stripe, TimeProvider time) : IReplyTarget
{
    private const long Ticket = 1;

    private readonly System.Threading.Channels.Channel<Func<IReadOnlyList<Effect>>> _mail =
        System.Threading.Channels.Channel.CreateUnbounded<Func<IReadOnlyList<Effect>>>(new() { SingleReader = true });

    /// <summary>Called before each request. If it returns false, the operation is abandoned instead.</summary>
    public Func<Effect.Send, bool> MaySend { get; set; } = static _ => true;

    /// <summary>Called with the slot and the attempt of each reply, on any thread, also after the outcome.</summary>
    public Action<int, long, AcceptorReply>? Replied { get; set; }

    public void Receive(int slot, long attempt, AcceptorReply reply)
    {
        Replied?.Invoke(slot, attempt, reply);
        Post(() => proposer.Receive(slot, attempt, reply));
    }

    public async Task<Outcome> RunAsync(Operation operation, TimeSpan timeout)
    {
        List<ITimer> timers = [PostLater(() => proposer.Abandon(Ticket, "No quorum answered in time."), timeout)];
        try
        {
            for (var effects = proposer.Submit(Ticket, operation); ; effects = (await _mail.Reader.ReadAsync())())
            {
                foreach (var effect in effects)
                {
                    switch (effect)
                    {
                        case Effect.Answer answer:
                            return answer.Outcome;
                        case Effect.Send send when MaySend(send):
                            stripe.Send(key, send, this);
                            break;
                        case Effect.Send:
                            Post(() => proposer.Abandon(Ticket, "The operation would have needed another round."));
                            break;
                        case Effect.SetTimer set:
                            timers.Add(PostLater(() => proposer.TimerFired(set.Timer), set.Delay));
                            break;
                        case Effect.RequestAdmission:
                            Post(() => proposer.Admit());
                            break;
                    }
                }
            }
        }
        catch (InvariantException broken)
        {
            return OpenCalls.OutcomeAfter(broken, operation);
        }
        finally
        {
            timers.ForEach(static timer => timer.Dispose());
        }
    }

    private void Post(Func<IReadOnlyList<Effect>> message) => _mail.Writer.TryWrite(message);

    private ITimer PostLater(Func<IReadOnlyList<Effect>> message, TimeSpan delay) =>
        time.CreateDetachedTimer(_ => Post(message), state: null, delay, Timeout.InfiniteTimeSpan);
}
