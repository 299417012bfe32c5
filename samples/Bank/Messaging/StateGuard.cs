using Orleans.Core;

namespace Bank.Messaging;

/// <summary>
/// Ends an activation at its first failure. Its state in memory may then differ from the stored one, so it must not
/// write, deliver or acknowledge anything more. The next activation reads the stored state. A grain's outbox and inbox
/// share one guard.
/// </summary>
public sealed class StateGuard(IGrainBase grain, IStorage state)
{
    /// <summary>The grain that has the state.</summary>
    public IGrainBase Grain => grain;

    /// <summary>True if the state in memory proves nothing.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Changes the state, and writes it.</summary>
    public Task WriteAsync(Action change) => RunAsync(() =>
    {
        change();
        return state.WriteStateAsync();
    });

    /// <summary>Runs a step whose failure ends the activation.</summary>
    public async Task RunAsync(Func<Task> step)
    {
        ThrowIfFailed();
        try
        {
            await step();
        }
        catch
        {
            HasFailed = true;
            grain.DeactivateOnIdle();
            throw;
        }
    }

    /// <summary>Call this before you answer from the state in memory.</summary>
    public void ThrowIfFailed()
    {
        if (HasFailed)
        {
            throw new InvalidOperationException("An earlier step of this activation has failed. Repeat the call.");
        }
    }
}
