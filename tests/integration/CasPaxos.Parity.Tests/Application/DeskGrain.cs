using System.Runtime.CompilerServices;
using Orleans.Concurrency;

namespace CasPaxos.Parity.Tests;

public interface IDeskGrain : IResident, IGrainWithStringKey
{
    Task<T> EchoAsync<T>(T value);

    Task<object?> ContextAsync(string key);

    Task FailAsync(string message);

    /// <summary>Writes the text into the note that has the key of this grain.</summary>
    [OneWay]
    Task PostAsync(string text);

    IAsyncEnumerable<int> CountAsync(int count, CancellationToken cancellationToken = default);

    Task WaitAsync(CancellationToken cancellationToken);

    Task WaitWithGrainTokenAsync(GrainCancellationToken token);

    /// <summary>Returns the number of calls that are waiting for their cancellation.</summary>
    [AlwaysInterleave]
    Task<int> WaitingAsync();
}

public sealed class DeskGrain : Resident, IDeskGrain
{
    private int _waiting;

    public Task<T> EchoAsync<T>(T value) => Task.FromResult(value);

    public Task<object?> ContextAsync(string key) => Task.FromResult(RequestContext.Get(key));

    public Task FailAsync(string message) => throw new InvalidOperationException(message);

    public Task PostAsync(string text) =>
        GrainFactory.GetGrain<INoteGrain>(this.GetPrimaryKeyString()).WriteAsync(text);

    public async IAsyncEnumerable<int> CountAsync(
        int count, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        for (var number = 0; number < count; number++)
        {
            await Task.Yield();
            yield return number;
        }

        if (count == 0)
        {
            await WaitAsync(cancellationToken);
        }
    }

    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        _waiting++;
        try
        {
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }
        finally
        {
            _waiting--;
        }
    }

    public Task WaitWithGrainTokenAsync(GrainCancellationToken token) => WaitAsync(token.CancellationToken);

    public Task<int> WaitingAsync() => Task.FromResult(_waiting);
}

public interface IClerkGrain : IGrainWithIntegerKey
{
    Task FileAsync(string note, string text);
}

[StatelessWorker]
public sealed class ClerkGrain : Grain, IClerkGrain
{
    public Task FileAsync(string note, string text) => GrainFactory.GetGrain<INoteGrain>(note).WriteAsync(text);
}
