using CasPaxos.Registers.Databases;

namespace CasPaxos.Registers.Tests;

/// <summary>A pool whose server answers late.</summary>
public sealed class LateConnectionsTests
{
    private readonly TaskCompletionSource<string> _opening = new();
    private readonly TaskCompletionSource<string> _kept = new();
    private readonly LateConnections<string> _pool;

    public LateConnectionsTests() => _pool = new(connection =>
    {
        _kept.SetResult(connection);
        return Task.CompletedTask;
    });

    [Fact]
    public async Task A_write_takes_the_connection_that_comes_back_and_its_new_one_goes_to_the_pool()
    {
        var read = _pool.TakeAsync(
            static _ => new(new TaskCompletionSource<string>().Task), Purpose.Read, default, default).AsTask();
        var call = _pool.TakeAsync(OpenAsync, Purpose.Write, default, default);

        Assert.True(_pool.TryHandOver("old"));
        Assert.Equal("old", await call);
        Assert.False(read.IsCompleted);
        _opening.SetResult("new");

        Assert.Equal("new", await _kept.Task);
    }

    [Fact]
    public async Task Upkeep_leaves_that_connection_to_calls_and_its_own_goes_on_opening_after_its_deadline()
    {
        using var deadline = new CancellationTokenSource();
        var upkeep = _pool.TakeAsync(OpenAsync, Purpose.Upkeep, deadline.Token, default).AsTask();

        Assert.False(_pool.TryHandOver("old"));
        await deadline.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => upkeep);
        _opening.SetResult("new");

        Assert.Equal("new", await _kept.Task);
    }

    [Fact]
    public async Task Providers_learn_that_a_write_has_waited_behind_a_late_answer()
    {
        var write = _pool.TakeAsync(OpenAsync, Purpose.Write, default, default).AsTask();
        await Task.Delay(600);
        Assert.False(_pool.IsLocked); // The server may still be gone.

        _pool.TryHandOver("old");

        Assert.Equal("old", await write);
        Assert.True(_pool.IsLocked);
    }

    private ValueTask<string> OpenAsync(CancellationToken abort) => new(_opening.Task.WaitAsync(abort));
}
