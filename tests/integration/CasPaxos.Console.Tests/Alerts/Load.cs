namespace CasPaxos.Console.Tests.Alerts;

/// <summary>Callers that repeat their calls until it is disposed. They ignore failures.</summary>
internal sealed class Load : IAsyncDisposable
{
    private readonly List<Task> _callers = [];
    private volatile bool _isOver;

    /// <param name="callers">How many.</param>
    /// <param name="call">Gets the number of the caller.</param>
    public Task AddAsync(int callers, Func<int, Task> call)
    {
        _callers.AddRange(Enumerable.Range(0, callers).Select(caller => Task.Run(async () =>
        {
            while (!_isOver)
            {
                await call(caller).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await Task.Delay(10);
            }
        })));
        return Task.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        _isOver = true;
        return new(Task.WhenAll(_callers));
    }
}
