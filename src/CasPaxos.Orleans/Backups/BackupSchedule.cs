using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Direct.Clocks;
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
internal sealed partial class BackupSchedule : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly SiloRegisters _registers;
    private readonly BackupWatch _watch;
    private readonly ClockWatch _clocks;
    private readonly CasPaxosOptions _options;
    private readonly string _silo;
    private readonly ILogger _logger;
    private readonly TimeSpan _lookInterval;
    private readonly PeriodicSweep _looks;
    private (ETag ETag, long At)? _seen;
    private bool _isTidy;
    private bool _hasRedated;

    public BackupSchedule(
        SiloRegisters registers,
        BackupWatch watch,
        ClockWatch clocks,
        ILocalSiloDetails silo,
        IOptions<CasPaxosOptions> options,
        ILogger<BackupSchedule> logger)
    {
        (_registers, _watch, _clocks, _options, _logger) = (registers, watch, clocks, options.Value, logger);
        _silo = silo.SiloAddress.Endpoint.ToString();
        _lookInterval = BackupRecord.LookInterval(_options.BackupInterval);
        _looks = new(_options.BackupFolder is null ? TimeSpan.Zero : _lookInterval, static () => true, TryLookAsync);
    }

    private RegisterClient Client => _registers.Client;

    private SystemRecord<BackupRecord> Record => new(Client, "backup");

    private BackupFolder Folder => new(_options.BackupFolder!, Client.Configuration.ClusterId);

    public void Participate(ISiloLifecycle lifecycle) => _looks.Participate(lifecycle, nameof(BackupSchedule));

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
            // The health check reports a missing quorum, and the age of the last backup keeps rising.
        }
#pragma warning disable CA1031 // Otherwise this silo would never make a backup again.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            LogFailed(failure.Message);
        }
    }

    private async Task LookAsync(CancellationToken stop)
    {
        var (stored, read) = await Record.ReadAsync(stop);
        var now = Client.Time.GetUtcNow();
        var record = stored ?? new BackupRecord(now);
        _watch.Show(record);
        _seen = _seen?.ETag == read ? _seen : (read, Client.Time.GetTimestamp());
        var run = new RunningBackup(Guid.NewGuid(), _silo);
        var unchanged = Client.Time.GetElapsedTime(_seen!.Value.At);

        // A backup from a clock that was ahead has no known age, so it is made again. But not while clocks differ, and
        // only once: two silos would answer each other's backups, and prune all earlier ones.
        var redates = !_hasRedated && _clocks.Health is null && record.IsMisdated(now, unchanged);
        record = redates ? record with { Written = null } : record;
        var claimed = record with { Running = run };
        if (record.IsDue(_silo, _options.BackupInterval, now, unchanged) && await Record.SwapAsync(read, claimed, stop))
        {
            _watch.Show(claimed);
            _hasRedated |= redates;
            await RunAsync(run, stop);
        }
        else if (!_isTidy && record.Running is null)
        {
            _isTidy = true; // This silo may have died in a backup, and no other one may share its folder.
            await TidyAsync(stop);
        }
    }

    private async Task RunAsync(RunningBackup run, CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var renewing = RenewAsync(run, ended);
        Func<BackupRecord, BackupRecord> outcome = static record => record;
        try
        {
            outcome = await MakeAsync(run, ended.Token);
        }
        catch (Exception) when (ended.IsCancellationRequested)
        {
            // This silo stops, or another one has taken over.
        }
#pragma warning disable CA1031 // Whatever it is, another silo must get its turn.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            LogFailed(failure.Message);
            BackupTelemetry.Failed();
            outcome = record => record with { FailedOn = _silo };
        }

        await ended.CancelAsync();
        await renewing;

        // Also while the silo stops, so that the others need not wait for its silence.
        await UpdateAsync(run, record => outcome(record) with { Running = null }, CancellationToken.None);
    }

    /// <returns>What the record must say afterwards.</returns>
    private async Task<Func<BackupRecord, BackupRecord>> MakeAsync(RunningBackup run, CancellationToken stop)
    {
        await TidyAsync(stop);
        var backup = new Backup(Client, BackupMode.Best, new Pace(Client.Time, _options.BackupRate), LogWarning);
        var header = await Exporter.DescribeAsync(Client, ExportKind.Backup, prefix: "", stop);
        var (path, content) = await Folder.WriteAsync(
            run.Id, writer => backup.WriteAsync(writer, header, earlier: null, stop), stop);
        try
        {
            Folder.Prune(path, _options.BackupsKept);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            LogWarning($"Older files cannot be deleted. {failure.Message}");
        }

        if (content.UnreadableCount > 0)
        {
            LogFailed($"{path} lacks {content.UnreadableCount} registers. 'caspaxos check backup' names them.");
            BackupTelemetry.Failed();
            return record => record with { Written = header.Began, FailedOn = _silo };
        }

        LogWritten(path, content.Trailer.Registers, content.Header.OneMoment);
        var good = new GoodBackup(content.Header.Began, _silo, Path.GetFileName(path), content.Header.OneMoment);
        return record => record with { Written = header.Began, Good = good, FailedOn = null };
    }

    /// <summary>Deletes the files of silos that have died in a backup.</summary>
    private async Task TidyAsync(CancellationToken stop)
    {
        // A run is recorded before its file exists. So look at the files first.
        if (Folder.FindPartial() is [_, ..] files)
        {
            var (stored, _) = await Record.ReadAsync(stop);
            files.Remove(Folder.PartialOf(stored?.Running?.Id ?? Guid.Empty));
            files.ForEach(File.Delete);
        }
    }

    /// <summary>Shows the others that this silo lives. Ends the backup if one of them has taken over.</summary>
    private async Task RenewAsync(RunningBackup run, CancellationTokenSource ended)
    {
        while (!ended.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(_lookInterval, Client.Time, ended.Token);
                if (!await UpdateAsync(run, static record => record, ended.Token))
                {
                    await ended.CancelAsync();
                }
            }
            catch (Exception failure) when (failure is RegisterException or OperationCanceledException)
            {
                // The backup itself fails if the quorum stays away.
            }
        }
    }

    /// <returns>False if another silo has taken over.</returns>
    private async Task<bool> UpdateAsync(
        RunningBackup run, Func<BackupRecord, BackupRecord> change, CancellationToken cancellationToken)
    {
        var next = await Record.UpdateAsync(
            record => record?.Running == run ? change(record) : null, cancellationToken);
        if (next is not null)
        {
            _watch.Show(next);
        }

        return next is not null;
    }

    [LoggerMessage(2782, LogLevel.Information, "Wrote {Path}. Registers: {Registers}. One moment: {OneMoment}.")]
    private partial void LogWritten(string path, long registers, bool oneMoment);

    [LoggerMessage(2783, LogLevel.Error, "The scheduled backup has failed, and will be tried again. {Reason}")]
    private partial void LogFailed(string reason);

    [LoggerMessage(2784, LogLevel.Warning, "The scheduled backup: {Warning}")]
    private partial void LogWarning(string warning);
}
