using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Gives a job to the silo whose compare-and-swap on a record wins. The holder keeps rewriting the record, and the
/// others measure how long it stays unchanged, so no clocks need to agree. The record's format belongs to the job.
/// </summary>
/// <param name="registers">The cluster.</param>
/// <param name="name">The name of the <see cref="SystemRecord{T}"/>.</param>
/// <param name="renewalInterval">How often the holder rewrites the record.</param>
internal sealed class JobLease<T>(RegisterClient registers, string name, TimeSpan renewalInterval)
    where T : class
{
    private readonly SystemRecord<T> _record = new(registers, name);
    private (ETag ETag, long At)? _seen;
    private volatile T? _written;

    /// <summary>
    /// Gets the stored record and the one that this silo wrote last. Returns the next one; null if the lease is lost.
    /// </summary>
    public required Func<T, T, T?> Renew { get; init; }

    /// <summary>Gets each record that this silo has written.</summary>
    public required Action<T> OnWritten { get; init; }

    /// <summary>Runs before each renewal, also while there is no quorum.</summary>
    public Action? OnRenewal { get; init; }

    /// <summary>Limits the wait for the release. By default, only the timeout of the registers does.</summary>
    public TimeSpan ReleaseTimeout { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>Returns the record, if any, and for how long this silo has seen it unchanged.</summary>
    public async Task<(T? Record, TimeSpan Unchanged)> ReadAsync(CancellationToken cancellationToken)
    {
        var (stored, etag) = await _record.ReadAsync(cancellationToken);
        if (_seen?.ETag != etag)
        {
            _seen = (etag, registers.Time.GetTimestamp());
        }

        return (stored, registers.Time.GetElapsedTime(_seen!.Value.At));
    }

    /// <summary>Replaces the record that was read last. Returns false if another silo was faster.</summary>
    public async Task<bool> TryClaimAsync(T claimed, CancellationToken cancellationToken)
    {
        if (!await _record.SwapAsync(_seen!.Value.ETag, claimed, cancellationToken))
        {
            return false;
        }

        OnWritten(_written = claimed);
        return true;
    }

    /// <summary>Does the work under a claimed lease, and then releases the lease.</summary>
    /// <param name="workAsync">Its token is also cancelled if another silo takes over.</param>
    /// <param name="release">Returns the record without a holder.</param>
    /// <param name="stop">Ends the work.</param>
    public async Task HoldAsync(Func<CancellationToken, Task> workAsync, Func<T, T> release, CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var renewing = KeepRenewingAsync(ended);
        try
        {
            await workAsync(ended.Token);
        }
        catch (Exception) when (ended.IsCancellationRequested)
        {
            // This silo stops, or another one has taken over.
        }
        finally
        {
            await ended.CancelAsync();
            await renewing;

            // Also while the silo stops, so that the others need not wait for its silence.
            using var timeout = new CancellationTokenSource(ReleaseTimeout, registers.Time);
            await TryUpdateAsync(release, timeout.Token);
        }
    }

    /// <summary>Renews the lease with a change of the record. Without a quorum, the change may be lost.</summary>
    /// <returns>False if the lease is known to be lost.</returns>
    public async Task<bool> TryUpdateAsync(Func<T, T> change, CancellationToken cancellationToken)
    {
        try
        {
            var own = _written!;
            var next = await _record.UpdateAsync(
                stored => stored is not null && Renew(stored, own) is { } renewed ? change(renewed) : null,
                cancellationToken);
            if (next is null)
            {
                return false;
            }

            OnWritten(_written = next);
        }
        catch (Exception failure) when (failure is RegisterException or OperationCanceledException)
        {
            // The work itself fails if the quorum stays away.
        }

        return true;
    }

    private async Task KeepRenewingAsync(CancellationTokenSource ended)
    {
        while (!ended.IsCancellationRequested)
        {
            await Task.Delay(renewalInterval, registers.Time, ended.Token).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            OnRenewal?.Invoke();
            if (!ended.IsCancellationRequested && !await TryUpdateAsync(static record => record, ended.Token))
            {
                await ended.CancelAsync();
            }
        }
    }
}
