namespace CasPaxos.Orleans;

/// <summary>Runs the calls of a provider. Each call ends if its caller cancels it, or if the provider stops.</summary>
/// <param name="provider">The name of the provider. It is the first word of the message after the stop.</param>
internal sealed class ProviderCalls(string provider) : IDisposable
{
    private readonly CancellationTokenSource _end = new(); // Not disposed, because later calls still use its token.

    /// <summary>Cancels all calls in flight, and all later ones. Further invocations have no effect.</summary>
    public void Dispose() => _end.Cancel();

    /// <summary>
    /// Does the same as <see cref="Dispose"/>, but runs the cancellation callbacks on another thread.
    /// </summary>
    public Task EndAsync() => _end.CancelAsync();

    /// <summary>Runs a call until it ends, its caller cancels it, or the provider stops.</summary>
    /// <exception cref="OperationCanceledException">
    /// The caller has cancelled the call, or the provider has stopped. A change in flight may still be applied.
    /// </exception>
    public async Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> call, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _end.Token);
        try
        {
            either.Token.ThrowIfCancellationRequested();
            return await call(either.Token);
        }
        catch (OperationCanceledException failure) when (either.IsCancellationRequested)
        {
            // If the caller has cancelled the call, the exception must have the caller's token. The linked token is
            // unknown to the caller.
            throw cancellationToken.IsCancellationRequested
                ? new OperationCanceledException(failure.Message, failure, cancellationToken)
                : new OperationCanceledException($"{provider} has stopped with its silo.", failure, _end.Token);
        }
    }
}
