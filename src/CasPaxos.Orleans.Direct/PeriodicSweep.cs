namespace CasPaxos.Orleans.Direct;

/// <summary>Runs background work periodically while this silo is active.</summary>
/// <param name="interval">The time between two runs; 0 for none.</param>
/// <param name="isMine">Returns true if this silo is the one that must do the work for the cluster.</param>
/// <param name="sweepAsync">The work. It must not throw.</param>
internal sealed class PeriodicSweep(TimeSpan interval, Func<bool> isMine, Func<CancellationToken, Task> sweepAsync)
    : IDisposable
{
    private readonly CancellationTokenSource _end = new(); // Needs no disposal, because it has no timer.
    private Task _running = Task.CompletedTask;

    public void Participate(ISiloLifecycle lifecycle, string name) =>
        lifecycle.Subscribe(name, ServiceLifecycleStage.Active, Start, StopAsync);

    /// <summary>Stops the work, even if the silo was never stopped. Further calls have no effect.</summary>
    public void Dispose() => _end.Cancel();

    public Task Start(CancellationToken cancellationToken)
    {
        if (interval > TimeSpan.Zero)
        {
            _running = Task.Run(RunAsync, CancellationToken.None);
        }

        return Task.CompletedTask;
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _end.CancelAsync();
        await _running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync()
    {
        while (!_end.IsCancellationRequested)
        {
            await Task.Delay(interval, _end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!_end.IsCancellationRequested && isMine())
            {
                await sweepAsync(_end.Token);
            }
        }
    }
}
