using Microsoft.Extensions.Hosting;

namespace CasPaxos.Orleans;

/// <summary>Holds something from before the first hosted service starts until the last one has stopped.</summary>
internal abstract class HostBracket : IHostedLifecycleService, IDisposable
{
    public abstract Task StartingAsync(CancellationToken cancellationToken);

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }

    /// <summary>Lets go. The host calls it again when it is disposed.</summary>
    public abstract void Dispose();
}
