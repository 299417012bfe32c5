using CasPaxos.Orleans.Clocks;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Service;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Backups;

/// <summary>
/// Makes the scheduled backups. Each silo with a folder watches the <see cref="BackupRecord"/>, and the one whose
/// compare-and-swap wins makes the next backup. If it stops renewing the record, another silo begins again.
/// </summary>
internal sealed partial class BackupSchedule : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>The part of its interval for which a backup yields. Without a good backup, it is urgent.</summary>
    private const double Patience = 0.25, FirstPatience = 0.005;

    private readonly SiloRegisters _registers;
    private readonly BackupWatch _watch;
    private readonly ClockWatch _clocks;
    private readonly CasPaxosOptions _options;
    private readonly ContinuousSettings _settings;
    private readonly string _silo;
    private readonly ILogger _logger;
    private readonly TimeSpan _lookInterval;
    private readonly JobRunner _jobs;
    private JobLoop? _job;
    private bool _isTidy;
    private bool _hasRedated;

    public BackupSchedule(
        SiloRegisters registers,
        BackupWatch watch,
        ClockWatch clocks,
        JobRunner jobs,
        ILocalSiloDetails silo,
        IOptions<CasPaxosOptions> options,
        ContinuousSettings settings,
        ILogger<BackupSchedule> logger)
    {
        (_registers, _watch, _clocks, _options, _logger) = (registers, watch, clocks, options.Value, logger);
        _silo = silo.SiloAddress.Endpoint.ToString();
        _lookInterval = BackupRecord.LookInterval(_options.BackupInterval);
        _jobs = jobs;
        _settings = settings;
    }

    private RegisterClient Client => _registers.Client;

    private JobLease<BackupRecord> Lease => field ??= new(Client, "backup", _lookInterval)
    {
        Renew = static (stored, own) => stored.Running == own.Running ? stored : null,
        OnWritten = _watch.Show,
    };

    private LastBackupCheck LastBackup => field ??= new(Client.Time, _options.BackupRate, _settings.ReadKeys);

    private BackupFolder Folder => new(_options.BackupFolder!, Client.Configuration.ClusterId, _settings.ReadKeys());

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (_options.BackupFolder is not null)
        {
            _registers.Needs.Add("backups");
        }

        _job = _jobs.Add(lifecycle, new("backup", _options.BackupFolder is null ? default : _lookInterval, LookAsync)
        {
            Place = JobPlace.Lease,
            LogFailure = failure => LogFailed(failure, failure.Message),
        });
    }

    private async Task LookAsync(CancellationToken stop)
    {
        _watch.Measure();
        var (stored, unchanged) = await Lease.ReadAsync(stop);
        var now = Client.Time.GetUtcNow();
        var record = stored ?? new BackupRecord(now);
        _watch.Show(record);
        if (await IsDamagedAsync(record, stop))
        {
            record = record with { Good = null, Written = null };
        }

        var run = new RunningBackup(Guid.NewGuid(), _silo);

        // A backup from a clock that was ahead has no known age, so it is made again. But not while clocks differ, and
        // only once: two silos would answer each other's backups, and prune all earlier ones.
        var redates = !_hasRedated && _clocks.Health is null && record.IsMisdated(now, unchanged);
        record = redates ? record with { Written = null } : record;
        var claimed = record with { Running = run };
        if (record.IsDue(_silo, _options.BackupInterval, now, unchanged) && await Lease.TryClaimAsync(claimed, stop))
        {
            _hasRedated |= redates;
            await RunAsync(run, _options.BackupInterval * (record.Good is null ? FirstPatience : Patience), stop);
        }
        else if (!_isTidy && record.Running is null)
        {
            _isTidy = true; // This silo may have died in a backup, and no other one may share its folder.
            await TidyAsync(stop);
        }
    }

    /// <summary>Checks the last good backup, unless the next one is on its way anyhow.</summary>
    private async Task<bool> IsDamagedAsync(BackupRecord record, CancellationToken stop)
    {
        if (record is not { Good: { } good, Running: null, FailedOn: null })
        {
            return false;
        }

        var path = Path.Combine(_options.BackupFolder!, good.File);
        if (await LastBackup.FindDamageAsync(path, isOwn: good.Silo == _silo, stop) is not { } damage)
        {
            return false;
        }

        Fail($"{path} is damaged. {damage.Message}", damage);
        return true;
    }

    private Task RunAsync(RunningBackup run, TimeSpan patience, CancellationToken stop)
    {
        Func<BackupRecord, BackupRecord> outcome = static record => record;
        return Lease.HoldAsync(WorkAsync, record => outcome(record) with { Running = null }, stop);

        async Task WorkAsync(CancellationToken ended)
        {
            try
            {
                outcome = await MakeAsync(run, patience, ended);
            }
            catch (Exception failure) when (!ended.IsCancellationRequested)
            {
                Fail(failure.Message, failure);
                outcome = record => record with { FailedOn = _silo }; // Another silo goes first next time.
            }
        }
    }

    /// <returns>What the record must say afterwards.</returns>
    private async Task<Func<BackupRecord, BackupRecord>> MakeAsync(
        RunningBackup run, TimeSpan patience, CancellationToken stop)
    {
        await TidyAsync(stop);
        var pace = Pace.ForPeriodic(Client, _options.BackupRate, patience);
        var backup = new Backup(Client, BackupMode.Best, pace, LogWarning);
        var header = await Exporter.DescribeAsync(Client, ExportKind.Backup, prefix: "", stop);
        var folder = Folder;
        var (path, content) = await folder.WriteAsync(
            run.Id, writer => backup.WriteAsync(writer, header, earlier: null, stop), stop);
        TryDelete(() => folder.Prune(path, _options.BackupsKept));
        if (content.UnreadableCount > 0)
        {
            Fail($"{path} lacks {content.UnreadableCount} registers. 'caspaxos check backup' names them.");
            return record => record with { Written = header.Began, FailedOn = _silo };
        }

        LastBackup.Trust(path);
        LogWritten(path, content.Trailer.Registers, content.Header.OneMoment);
        _job!.Report(problem: null);
        if (!content.Header.OneMoment)
        {
            // It is not repeated at once, because a cause that lasts would keep the cluster busy with backups.
            _watch.Telemetry.Failed();
        }

        var good = new GoodBackup(content.Header.Began, _silo, Path.GetFileName(path), content.Header.OneMoment);
        return record => record with { Written = header.Began, Good = good, FailedOn = null };
    }

    /// <summary>Deletes the files of silos that have died in a backup.</summary>
    private async Task TidyAsync(CancellationToken stop)
    {
        // A run is recorded before its file exists. So look at the files first.
        if (Folder.FindPartial() is [_, ..] files)
        {
            var (stored, _) = await Lease.ReadAsync(stop);
            files.Remove(Folder.PartialOf(stored?.Running?.Id ?? Guid.Empty));
            TryDelete(() => BackupFolder.DeleteAll(files));
        }
    }

    private void TryDelete(Action delete)
    {
        try
        {
            delete();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            LogWarning($"Older files cannot be deleted. {failure.Message}");
        }
    }

    private void Fail(string problem, Exception? failure = null)
    {
        LogFailed(failure, problem);
        _watch.Telemetry.Failed();
        _job!.Report(problem);
    }

    [LoggerMessage(
        2782, LogLevel.Information, "Wrote {Path}. Registers: {Registers}. Consistent snapshot: {OneMoment}.")]
    private partial void LogWritten(string path, long registers, bool oneMoment);

    [LoggerMessage(2783, LogLevel.Error, "The scheduled backup has failed, and will be tried again. {Reason}")]
    private partial void LogFailed(Exception? failure, string reason);

    [LoggerMessage(2784, LogLevel.Warning, "The scheduled backup: {Warning}")]
    private partial void LogWarning(string warning);
}
