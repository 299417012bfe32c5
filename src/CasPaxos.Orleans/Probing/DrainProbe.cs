using CasPaxos.Orleans.Guarding;

namespace CasPaxos.Orleans.Probing;

/// <summary>Does to an idle grain what the guard of transactions does to one that deactivates.</summary>
internal sealed class DrainProbe(IGrainContext grain) : IDrain
{
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(10);

    private readonly TaskCompletionSource<HeldActivation?> _begun =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    public IGrainContext Grain => grain;

    public void Begin()
    {
        try
        {
            _begun.TrySetResult(HeldActivation.TryHold(grain));
        }
        catch (Exception failure)
        {
            _begun.TrySetException(failure);
        }
    }

    /// <summary>A silo that stops has no transaction to wait for here.</summary>
    public Task DeactivateAsync(DeactivationReason reason, Task stay) => Task.CompletedTask;

    /// <summary>Says how Orleans differs from what the guard needs; null if it does not.</summary>
    public async Task<string?> FindProblemAsync(IProbeGrain reference, CancellationToken cancellationToken)
    {
        grain.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "A probe."), CancellationToken.None);
        await Task.WhenAny(_begun.Task, grain.Deactivated).WaitAsync(cancellationToken);
        if (_begun.Task is not { IsCompletedSuccessfully: true, Result: { } held })
        {
            return $"A deactivating grain could not be held. {_begun.Task.Exception?.InnerException?.Message}".Trim();
        }

        var call = reference.IdentifyAsync();
        call.Ignore();
        string? problem = null;
        try
        {
            while (problem is null && !call.IsCompleted)
            {
                await Task.Delay(LookAgain, cancellationToken);
                problem = await TryAsync(() =>
                {
                    held.TickOnlyForCalls();
                    held.Admit(static request => request.GetInterfaceType() == typeof(IProbeGrain));
                }).WaitAsync(cancellationToken);
            }
        }
        finally
        {
            var released = TryAsync(held.Release);
            problem ??= await released.WaitAsync(cancellationToken);
        }

        if (problem is not null || await call != grain.ActivationId)
        {
            return problem ?? "A grain has ended while it was held.";
        }

        await grain.Deactivated.WaitAsync(cancellationToken);
        return null;
    }

    /// <summary>Runs a step on the grain's scheduler, as the guard does.</summary>
    private Task<string?> TryAsync(Action step)
    {
        var task = new Task<string?>(() =>
        {
            try
            {
                step();
                return null;
            }
            catch (Exception failure)
            {
                return $"The calls of a held grain could not be managed. {failure.Message}";
            }
        });
        grain.Scheduler.QueueTask(task);
        return task;
    }
}
