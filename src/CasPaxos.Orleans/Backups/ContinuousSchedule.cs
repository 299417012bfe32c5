using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Service;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Backups;

/// <summary>
/// Runs the continuous backup on one of the silos. It stays there while the silo renews the
/// <see cref="ContinuousRecord"/>. A silo that keeps failing gives way, because another one may reach the storage.
/// </summary>
internal sealed partial class ContinuousSchedule : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>
    /// A silo that has written before waits so many steps, because it has collected the changed keys.
    /// </summary>
    private const int FailuresMax = 5;

    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(10);

    private readonly SiloRegisters _registers;
    private readonly ContinuousSettings _settings;
    private readonly ContinuousWatch _watch;
    private readonly ILogger _logger;
    private readonly string _silo;
    private readonly TimeSpan _lookInterval;
    private readonly PeriodicSweep _looks;
    private (ETag ETag, long At)? _seen;
    private long _renewals;

    public ContinuousSchedule(
        SiloRegisters registers,
        ContinuousSettings settings,
        ContinuousWatch watch,
        ILocalSiloDetails silo,
        ILogger<ContinuousSchedule> logger)
    {
        (_registers, _settings, _watch, _logger) = (registers, settings, watch, logger);
        _silo = silo.SiloAddress.Endpoint.ToString();
        _lookInterval = TimeSpan.FromSeconds(Math.Clamp(settings.Chain.Interval.TotalSeconds / 10, 0.5, 5));
        _looks = new(settings.IsOn ? _lookInterval : TimeSpan.Zero, static () => true, TryLookAsync);
    }

    private TimeProvider Time => _registers.Client.Time;

    private SystemRecord<ContinuousRecord> Record => new(_registers.Client, "continuous-backup");

    public void Participate(ISiloLifecycle lifecycle) => _looks.Participate(lifecycle, nameof(ContinuousSchedule));

    public void Dispose() => _looks.Dispose();

    private async Task TryLookAsync(CancellationToken stop)
    {
        try
        {
            _watch.Measure();
            await LookAsync(stop);
        }
        catch (Exception failure) when (stop.IsCancellationRequested || failure is RegisterException)
        {
            // The health check reports a missing quorum, and the age of the newest moment keeps rising.
        }
#pragma warning disable CA1031 // Otherwise this silo would never make a backup again.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            LogFailed(_settings.Place, failure.Message);
        }
    }

    private async Task LookAsync(CancellationToken stop)
    {
        var (stored, read) = await Record.ReadAsync(stop);
        var record = stored ?? new ContinuousRecord(Time.GetUtcNow(), new ChainState());
        _watch.Show(record);
        _seen = _seen?.ETag == read ? _seen : (read, Time.GetTimestamp());

        // The time is that for which this silo has seen the record, so the clocks of other silos do not matter.
        var silence = record.Running is not null ? new[] { 4 * _lookInterval, SilenceMin }.Max()
            : record.FailedOn == _silo ? 3 * _lookInterval
            : TimeSpan.Zero;
        var run = new RunningBackup(Guid.NewGuid(), _silo);
        if (Time.GetElapsedTime(_seen!.Value.At) < silence
            || !await Record.SwapAsync(read, record with { Running = run }, stop))
        {
            return;
        }

        _renewals = record.Renewals;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var renewing = RenewAsync(run, ended);
        try
        {
            await RunAsync(run, record.Chain, ended.Token);
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            // This silo stops, or another one has taken over.
        }
        finally
        {
            await ended.CancelAsync();
            await renewing;

            // Also while the silo stops, so that the others need not wait for its silence.
            using var patience = new CancellationTokenSource(_lookInterval);
            await TryUpdateAsync(run, static own => own with { Running = null }, patience.Token);
        }
    }

    private async Task RunAsync(RunningBackup run, ChainState state, CancellationToken stop)
    {
        var (place, chain) = (_settings.Place, _settings.Chain);
        using var store = new ChainStore(place.Open());
        await using var keeper = new ChainKeeper(_registers.Client, store, chain, state)
        {
            WroteBase = file => LogBase(file.Name, place, file.Bytes),
            Warn = LogWarning,
        };
        for (var failures = 0; keeper.Base is not null || failures < (keeper.HasWritten ? FailuresMax : 1);)
        {
            var began = Time.GetTimestamp();
            var problem = await TryStepAsync(keeper, stop);
            failures = problem is null ? 0 : failures + 1;
            if (problem is not null)
            {
                LogFailed(place, problem);
                BackupTelemetry.Failed();
            }

            // A step that has only begun a base does not show that an earlier failure is over.
            await TryUpdateAsync(
                run,
                own => own with
                {
                    Chain = keeper.State,
                    FailedOn = problem is not null ? _silo
                        : keeper.HasWritten || keeper.Base is null ? null
                        : own.FailedOn,
                },
                stop);
            var left = chain.Interval - (problem is null ? Time.GetElapsedTime(began) : TimeSpan.Zero);
            var pause = Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero, Time, stop);
            await Task.WhenAny(pause, keeper.Base ?? pause);
            stop.ThrowIfCancellationRequested();
        }
    }

    /// <returns>The problem; null if there is none.</returns>
    private async Task<string?> TryStepAsync(ChainKeeper keeper, CancellationToken stop)
    {
        try
        {
            return await keeper.StepAsync(_settings.ReadKeys, stop);
        }
#pragma warning disable CA1031 // Whatever it is, the next step must run.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            stop.ThrowIfCancellationRequested();
            return failure.Message;
        }
    }

    /// <summary>Shows the others that this silo lives. Ends its work if one of them has taken over.</summary>
    private async Task RenewAsync(RunningBackup run, CancellationTokenSource ended)
    {
        while (!ended.IsCancellationRequested)
        {
            await Task.Delay(_lookInterval, Time, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _watch.Measure();
            if (!ended.IsCancellationRequested && !await TryUpdateAsync(run, static own => own, ended.Token))
            {
                await ended.CancelAsync();
            }
        }
    }

    /// <returns>
    /// False if another silo has taken over, or if the record has gone back. This silo's parent then belongs to a lost
    /// history.
    /// </returns>
    private async Task<bool> TryUpdateAsync(
        RunningBackup run, Func<ContinuousRecord, ContinuousRecord> change, CancellationToken stop)
    {
        try
        {
            var least = Volatile.Read(ref _renewals);
            var next = await Record.UpdateAsync(
                record => record?.Running == run && record.Renewals >= least
                    ? change(record) with { Renewals = record.Renewals + 1 }
                    : null,
                stop);
            if (next is null)
            {
                return false;
            }

            Volatile.Write(ref _renewals, next.Renewals);
            _watch.Show(next);
        }
        catch (Exception failure) when (failure is RegisterException or OperationCanceledException)
        {
            // The record then names an earlier parent, which is as good.
        }

        return true;
    }

    [LoggerMessage(
        2786, LogLevel.Information, "The continuous backup has a new base, {Name} in {Place}. Bytes: {Bytes}.")]
    private partial void LogBase(string name, BackupPlace place, long bytes);

    [LoggerMessage(
        2787, LogLevel.Error, "The continuous backup to {Place} has failed, and will be tried again. {Reason}")]
    private partial void LogFailed(BackupPlace place, string reason);

    [LoggerMessage(2788, LogLevel.Warning, "The continuous backup: {Warning}")]
    private partial void LogWarning(string warning);
}
