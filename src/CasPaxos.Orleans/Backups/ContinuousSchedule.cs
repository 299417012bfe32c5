using CasPaxos.Increments;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Service;
using CasPaxos.Registers.Backups;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Backups;

/// <summary>
/// Runs the continuous backup on one of the silos. It stays there while the silo renews the
/// <see cref="ContinuousRecord"/>. A silo that keeps failing gives way, because another one may reach the storage.
/// </summary>
internal sealed partial class ContinuousSchedule : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>
    /// A silo that has written before waits so many steps, because it has collected the changed keys.
    /// </summary>
    private const int FailuresMax = 5;

    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(100);

    private readonly SiloRegisters _registers;
    private readonly ContinuousSettings _settings;
    private readonly ContinuousWatch _watch;
    private readonly ILogger _logger;
    private readonly string _silo;
    private readonly TimeSpan _lookInterval;
    private readonly JobRunner _jobs;
    private JobLoop? _job;
    private bool _mayWrite;

    public ContinuousSchedule(
        SiloRegisters registers,
        ContinuousSettings settings,
        ContinuousWatch watch,
        JobRunner jobs,
        ILocalSiloDetails silo,
        ILogger<ContinuousSchedule> logger)
    {
        (_registers, _settings, _watch, _logger) = (registers, settings, watch, logger);
        _silo = silo.SiloAddress.Endpoint.ToString();
        _lookInterval = TimeSpan.FromSeconds(Math.Clamp(settings.Chain.Interval.TotalSeconds / 10, 0.5, 5));
        _jobs = jobs;
    }

    private TimeProvider Time => _registers.Client.Time;

    private JobLease<ContinuousRecord> Lease => field ??= new(_registers.Client, "continuous-backup", _lookInterval)
    {
        // If the record has gone back, this silo's parent belongs to a lost history.
        Renew = static (stored, own) => stored.Running == own.Running && stored.Renewals >= own.Renewals
            ? stored with { Renewals = stored.Renewals + 1 }
            : null,
        OnWritten = _watch.Show,
        OnRenewal = _watch.Measure,
        ReleaseTimeout = _lookInterval,
    };

    public void Participate(ISiloLifecycle lifecycle) =>
        _job = _jobs.Add(lifecycle, new("continuous backup", _settings.IsOn ? _lookInterval : default, LookAsync)
        {
            Place = JobPlace.Lease,
            LogFailure = failure => LogFailed(failure, _settings.Place, failure.Message),
        });

    private async Task LookAsync(CancellationToken stop)
    {
        _watch.Measure();
        var (stored, unchanged) = await Lease.ReadAsync(stop);
        var record = stored ?? new ContinuousRecord(Time.GetUtcNow(), new ChainState());
        _watch.Show(record);
        Hint(record.Chain);
        var silence = record.Running is not null ? new[] { 4 * _lookInterval, SilenceMin }.Max()
            : record.FailedOn == _silo ? 3 * _lookInterval
            : TimeSpan.Zero;
        var run = new RunningBackup(Guid.NewGuid(), _silo);
        if (unchanged >= silence && await Lease.TryClaimAsync(record with { Running = run }, stop))
        {
            await Lease.HoldAsync(
                ended => RunAsync(record.Chain, ended), static own => own with { Running = null }, stop);
        }
    }

    private async Task RunAsync(ChainState state, CancellationToken stop)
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
            var (problem, failure) = await TryStepAsync(keeper, store, stop);
            _job!.Report(problem);
            Hint(keeper.State);
            failures = problem is null ? 0 : failures + 1;
            if (problem is not null)
            {
                LogFailed(failure, place, problem);
                _watch.Telemetry.Failed();
            }

            // A step that has only begun a base does not show that an earlier failure is over. If the update is lost,
            // the record names an earlier parent, which is as good.
            await Lease.TryUpdateAsync(
                own => own with
                {
                    Chain = keeper.State,
                    FailedOn = problem is not null ? _silo
                        : keeper.HasWritten || keeper.Base is null ? null
                        : own.FailedOn,
                },
                stop);
            var left = chain.Interval - (problem is null ? Time.GetElapsedTime(began) : TimeSpan.Zero);
            if (problem is null && keeper.UntilBase is { } due && due < left)
            {
                left = TimeSpans.Max(due, PauseMin);
            }

            var pause = Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero, Time, stop);
            await Task.WhenAny(pause, keeper.Base ?? pause);
            stop.ThrowIfCancellationRequested();
        }
    }

    private void Hint(ChainState state)
    {
        if (state.OnlyBases)
        {
            _registers.HintAtChangeLog();
        }
    }

    /// <summary>
    /// True if the place has an unencrypted backup that goes on: of this cluster, or else of one before a restore. To
    /// stop it for the lack of a key would do more harm.
    /// </summary>
    private async Task<bool> ContinuesPlainAsync(ChainStore store, CancellationToken stop)
    {
        var files = await store.ListAsync("", stop);
        var own = ChainFile.FolderOf(_registers.Client.Configuration.ClusterId);
        var newest = files.Where(file => file.Folder == own).MaxBy(static file => file.Number)
            ?? files.MaxBy(static file => file.Moment);
        return newest is { IsEncrypted: false };
    }

    /// <returns>The problem; null if there is none.</returns>
    private async Task<(string? Problem, Exception? Cause)> TryStepAsync(
        ChainKeeper keeper, ChainStore store, CancellationToken stop)
    {
        try
        {
            _mayWrite = _mayWrite || _settings.MissingKey is null || await ContinuesPlainAsync(store, stop);
            return (_mayWrite ? await keeper.StepAsync(_settings.ReadKeys, stop) : _settings.MissingKey, null);
        }
#pragma warning disable CA1031 // Whatever it is, the next step must run.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            stop.ThrowIfCancellationRequested();
            return (failure.Message, failure);
        }
    }

    [LoggerMessage(
        2786, LogLevel.Information, "The continuous backup has a new base, {Name} in {Place}. Bytes: {Bytes}.")]
    private partial void LogBase(string name, BackupPlace place, long bytes);

    [LoggerMessage(
        2787, LogLevel.Error, "The continuous backup to {Place} has failed, and will be tried again. {Reason}")]
    private partial void LogFailed(Exception? failure, BackupPlace place, string reason);

    [LoggerMessage(2788, LogLevel.Warning, "The continuous backup: {Warning}")]
    private partial void LogWarning(string warning, Exception? failure);
}
