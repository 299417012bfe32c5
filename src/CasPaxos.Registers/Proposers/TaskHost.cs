using CasPaxos.Acceptors;
using CasPaxos.Proposers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Proposers;

/// <summary>Carries the messages of a task: an erasure or a rewrite. It makes no decisions.</summary>
internal sealed class TaskHost : IReplyTarget, IDisposable
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<Effect> _end = new(Surroundings.AsynchronousContinuations);
    private readonly RegisterKey _key;
    private readonly RegisterTask _task;
    private readonly Stripe _stripe;
    private readonly ITimer _timer;
    private long _armed;

    public TaskHost(RegisterKey key, RegisterTask task, Stripe stripe, TimeProvider time)
    {
        _key = key;
        _task = task;
        _stripe = stripe;
        _timer = time.CreateDetachedTimer(
            static host => ((TaskHost)host!).TimerFired(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Why an acceptor refused the task; null if none did.</summary>
    public string? Denied { get; private set; }

    /// <summary>Runs the task, and returns its result.</summary>
    public Task<Effect> RunAsync()
    {
        Give(task => task.Begin());
        return _end.Task;
    }

    public void Receive(int slot, long attempt, AcceptorReply reply)
    {
        if (reply is AcceptorReply.Denied denied)
        {
            Denied = denied.Reason;
        }

        Give(task => task.Receive(slot, attempt, reply));
    }

    public void Dispose() => _timer.Dispose();

    private void TimerFired() => Give(task => task.TimerFired(_armed));

    private void Give(Func<RegisterTask, IReadOnlyList<Effect>> message)
    {
        IReadOnlyList<Effect> effects;
        lock (_gate)
        {
            try
            {
                effects = _end.Task.IsFaulted ? [] : message(_task);
            }
            catch (InvariantException broken)
            {
                _end.TrySetException(broken); // This thread may be that of a timer, or of a lane with other callers.
                return;
            }

            foreach (var set in effects.OfType<Effect.SetTimer>())
            {
                _armed = set.Timer;
                _timer.Change(set.Delay, Timeout.InfiniteTimeSpan);
            }
        }

        foreach (var effect in effects)
        {
            switch (effect)
            {
                case Effect.Send send:
                    _stripe.Send(_key, send, this);
                    break;
                case Effect.Erasure or Effect.Rewrite:
                    _end.TrySetResult(effect);
                    break;
            }
        }
    }
}
