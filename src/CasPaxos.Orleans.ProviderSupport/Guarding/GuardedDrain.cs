using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization.Invocation;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// T10: lets the transactions of a deactivating activation end. Orleans gives it no further call, not even those for
/// which its running calls wait, and drops its locks. No timer ticks during the drain.
/// </summary>
internal sealed class GuardedDrain(IGrainContext grain) : IDrain
{
    /// <summary>The time in which a failed activation can still finish the writes that its calls wait for.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    /// <summary>Orleans tells nobody that a message has arrived.</summary>
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(4);

    private static readonly TimeSpan LookAgainLate = TimeSpan.FromMilliseconds(100);

    private readonly TaskCompletionSource _overdue = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Task _stay = Task.CompletedTask;

    public IGrainContext Grain => grain;

    /// <summary>T7: completes when the drain has ended, or has had its time.</summary>
    public Task Overdue => _overdue.Task;

    /// <summary>Bounds all waits. It is 30 s by default. An infinite one would bound nothing.</summary>
    private TimeSpan DeactivationTimeout =>
        grain.ActivationServices.GetRequiredService<IOptions<GrainCollectionOptions>>().Value.DeactivationTimeout
            is { Ticks: > 0 } timeout ? timeout : 6 * Grace;

    public void Begin()
    {
        if (HeldActivation.TryHold(grain) is { } held)
        {
            grain.Scheduler.QueueAction(() => Detached.Start(() => RunAsync(held)).Ignore());
        }
        else
        {
            _ = Task.Delay(Grace).ContinueWith(_ => _overdue.TrySetResult(), TaskScheduler.Default);
        }
    }

    public Task DeactivateAsync(DeactivationReason reason, Task stay)
    {
        _stay = stay;
        grain.Deactivate(reason);
        return Overdue;
    }

    private static bool IsOfProtocol(IInvokable request) => request.GetInterfaceType() is var called
        && (called == typeof(ITransactionalResourceExtension) || called == typeof(ITransactionManagerExtension));

    private async Task RunAsync(HeldActivation held)
    {
        try
        {
            var queues = QueueView.AllOf(grain);
            await (held.Reason.ReasonCode == DeactivationReasonCode.ApplicationError
                ? WaitAsync(Grace, LookAgain, () => held.RunsCalls, static () => { })
                : DrainAsync(held, queues));
            _overdue.TrySetResult();

            // A running call or a timer may begin a transaction on this very grain. Its messages now fail at once.
            await WaitAsync(DeactivationTimeout, LookAgainLate, () => held.RunsCalls || !_stay.IsCompleted, () =>
            {
                queues.ForEach(static queue => queue.AbortWaiters());
                held.TickOnlyForCalls();
                held.Admit(IsOfProtocol);
            });
        }
        finally
        {
            _overdue.TrySetResult();
            held.Release();
        }
    }

    /// <summary>Other calls wait for the next activation, so no further transaction comes from outside.</summary>
    private Task DrainAsync(HeldActivation held, List<QueueView> queues)
    {
        // That is 5 s by default. The grain's own deactivation needs the rest.
        return WaitAsync(
            DeactivationTimeout / 6,
            LookAgain,
            () => held.RunsCalls || queues.Exists(static queue => queue.IsBusy),
            () => held.Admit(request => IsOfProtocol(request)
                || (request is TransactionRequestBase { TransactionInfo.TransactionId: var id }
                    && queues.Exists(queue => queue.IsLockedBy(id)))));
    }

    private static async Task WaitAsync(TimeSpan limit, TimeSpan pause, Func<bool> isBusy, Action step)
    {
        for (var began = Stopwatch.GetTimestamp(); isBusy() && Stopwatch.GetElapsedTime(began) < limit;)
        {
            step();
            await Task.Delay(pause);
        }
    }
}
