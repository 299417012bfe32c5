using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// T9: ends an activation whose first prepare record gets no outcome. If the grain has a second activation, the
/// coordinator's answers may all go there. Only the activation's scheduler uses it.
/// </summary>
/// <param name="grain">The activation.</param>
/// <param name="name">The state.</param>
/// <param name="overdue">Ends the watch.</param>
internal sealed class GuardedWatch(IGrainContext grain, string name, Task overdue)
{
    private const double DayMilliseconds = 24 * 60 * 60 * 1000;

    private readonly long _limitMilliseconds =
        LimitOf(grain.ActivationServices.GetRequiredService<IOptions<TransactionalStateOptions>>().Value);

    private Guid? _oldest;
    private long _since;
    private bool _isRunning;

    /// <summary>Call it after each read and write. It needs no timer for each transaction.</summary>
    public void Note(Guid? oldest)
    {
        if (oldest != _oldest)
        {
            (_oldest, _since) = (oldest, Environment.TickCount64);
            if (!_isRunning)
            {
                Detached.Start(RunAsync).Ignore();
            }
        }
    }

    /// <summary>By then, the coordinator has stopped waiting for votes, and has been asked.</summary>
    private static long LimitOf(TransactionalStateOptions options) => (long)Math.Clamp(
        options.PrepareTimeout.TotalMilliseconds + options.RemoteTransactionPingFrequency.TotalMilliseconds,
        1000,
        DayMilliseconds);

    private async Task RunAsync()
    {
        _isRunning = true;
        while (_oldest is { } id && !overdue.IsCompleted)
        {
            var left = _since + _limitMilliseconds - Environment.TickCount64;
            if (left > 0)
            {
                await overdue.WaitAsync(TimeSpan.FromMilliseconds(left)).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                continue;
            }

            // The record of an aborted transaction can stay stored, and blocks nothing.
            _oldest = null;
            if (QueueView.AllOf(grain).Exists(queue => queue.Name == name && queue.Commits(id)))
            {
                grain.Deactivate(new(
                    DeactivationReasonCode.ApplicationError,
                    $"The transactional state '{name}' has not learnt the outcome of transaction {id}."));
            }
        }

        _isRunning = false;
    }
}
