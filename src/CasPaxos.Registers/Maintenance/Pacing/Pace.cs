using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Background;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Maintenance;

/// <summary>How far a job has come.</summary>
/// <param name="Done">The registers that this run has handled.</param>
/// <param name="Total">About how many it will handle; null while this is not known.</param>
/// <param name="Rate">Registers a second, since the run began; null if it is not known.</param>
internal sealed record JobProgress(long Done, long? Total, double? Rate)
{
    /// <summary>True if the job keeps to a quarter of slow disks, because nobody has chosen its rate.</summary>
    internal bool SharesDisks { get; init; } // Not public, so that it stays out of the JSON of the HTTP API.

    public long? SecondsLeft => Total > Done && Rate > 0 ? (long?)((Total - Done) / Rate) : null;
}

/// <summary>Limits the rate of a job that handles many registers, and reports its progress.</summary>
/// <param name="time">The clock.</param>
/// <param name="rate">
/// The most registers in a second; null for no limit. Each 4 KiB of values count as one more.
/// </param>
/// <param name="report">Gets the progress, at most once a second; null for none.</param>
internal sealed class Pace(TimeProvider time, int? rate = null, Func<JobProgress, Task>? report = null)
{
    private const int BytesPerRegister = 4096;
    private const int PageMax = 1000;
    private const int LargePageMax = 4000;
    private const int AttemptsMax = 3;

    /// <summary>Counting reads only the heads of rows at one slot, so it may be so much faster than the job.</summary>
    private const int CountingSpeed = 10;

    /// <summary>With a default rate, a job rests up to so many times as long as a page of cold stores took.</summary>
    private const int DiskRestFactor = 3;

    /// <summary>A store reads no longer for a page. Any further time was that of connecting, or of waiting.</summary>
    private static readonly TimeSpan PageReadMax = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>To count slows a fast job down, so it begins only if the job turns out to be long.</summary>
    private static readonly TimeSpan CountAfter = TimeSpan.FromSeconds(10);

    private readonly long _began = time.GetTimestamp();
    private UsersFirst _users = new(new BackgroundBudget(time));
    private RegisterClient? _cluster;
    private RegisterClient? _shared;
    private TimeSpan _patience;
    private TimeSpan _pageBegan;
    private TimeSpan _reported;
    private long _done;
    private long _total;

    public bool HasRate => rate is not null;

    /// <summary>True if nobody has chosen the rate.</summary>
    public bool HasDefaultRate { get; init; }

    /// <summary>True if the job must use no store between its pages.</summary>
    public bool IsResting => IsPatient || SharesDisks;

    /// <summary>Users wait behind a page, so only high rates get large ones.</summary>
    public int PageSize => _users.Limit(Math.Clamp(rate / 10 ?? PageMax, 1, PageMax));

    /// <summary>The same for a job that only reads.</summary>
    public int LargePageSize => _users.Limit(Math.Clamp(rate / 10 ?? LargePageMax, 1, LargePageMax));

    private TimeSpan Elapsed => time.GetElapsedTime(_began);

    private bool SharesDisks => _shared?.Configurations.IsAnyCold() == true;

    private bool IsPatient => Elapsed < _patience;

    /// <summary>For a job that a silo repeats. It pays from the shared budget, and its rate is only a limit.</summary>
    /// <param name="registers">The cluster.</param>
    /// <param name="rate">The most registers in a second.</param>
    /// <param name="patience">After this time only the rate applies, because the job is late.</param>
    public static Pace ForPeriodic(RegisterClient registers, int rate, TimeSpan patience) =>
        new(registers.Time, rate) { _users = new(registers.Background) { AlwaysRests = true }, _patience = patience };

    /// <summary>Makes a job without a rate take only what the users of a cluster leave. It must write little.</summary>
    public void YieldTo(RegisterClient registers) =>
        (_cluster, _users) = rate is null ? (registers, new UsersFirst(registers.Background)) : (null, _users);

    /// <summary>Keeps a job with a default rate to a quarter of slow disks. That rate could take all of them.</summary>
    public void ShareDisksOf(RegisterClient? registers) => _shared = HasRate && HasDefaultRate ? registers : null;

    /// <summary>Sets how many registers the job will handle.</summary>
    public void Expect(long total) => Volatile.Write(ref _total, total);

    /// <summary>Counts the registers of a query beside the job, until the result is disposed.</summary>
    public IAsyncDisposable? Count(RegisterClient registers, ListQuery query) =>
        report is null ? null : new Counting(stop => CountAsync(registers, query, stop));

    /// <summary>Records a page, and waits until the next one may begin.</summary>
    public async Task AddAsync(int registers, long bytes, CancellationToken cancellationToken)
    {
        _done += registers;
        var worked = Elapsed - _pageBegan;
        var read = worked < PageReadMax ? worked : PageReadMax;
        var resting = IsPatient
            ? _users.RestAfterScanAsync(worked, cancellationToken)
            : Task.Delay(_shared?.Background.FindDiskRest(read, DiskRestFactor) ?? default, time, cancellationToken);
        var planned = TimeSpan.FromSeconds((double)(registers + (bytes / BytesPerRegister)) / rate ?? 0);
        if (_pageBegan + planned - Elapsed is { Ticks: > 0 } left)
        {
            await Task.Delay(left, time, cancellationToken);
        }

        await resting;
        if (_cluster?.Configurations.Stripes[0].Queues.Where(static queue => queue.Health.IsWell)
            .Select(static queue => IJournalSource.Of(queue.Acceptor)).OfType<IJournaledStore>().FirstOrDefault()
            is { } node)
        {
            await _users.RestAsync(node, _cluster.Configuration.Epoch, Elapsed - _pageBegan, cancellationToken);
        }

        _pageBegan = Elapsed; // A slow page gives the next ones no credit.
        if (report is not null && _pageBegan - _reported >= Interval)
        {
            _reported = _pageBegan;
            var total = Volatile.Read(ref _total);
            var progress = new JobProgress(_done, total > 0 ? total : null, Math.Round(_done / _reported.TotalSeconds));
            await report(progress with { SharesDisks = SharesDisks });
        }
    }

    /// <summary>Repeats a step that can be repeated, so that a short outage does not end a long job.</summary>
    public async Task<T> RetryAsync<T>(Func<Task<T>> step, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await step();
            }
            catch (Exception failure)
                when (failure is AcceptorUnavailableException or RegisterException && attempt < AttemptsMax)
            {
                await Task.Delay(Interval, time, cancellationToken);
            }
        }
    }

    /// <inheritdoc cref="RetryAsync{T}"/>
    public Task RetryAsync(Func<Task> step, CancellationToken cancellationToken) => RetryAsync(
        async () =>
        {
            await step();
            return true;
        },
        cancellationToken);

    private async Task CountAsync(RegisterClient registers, ListQuery query, CancellationToken cancellationToken)
    {
        await Task.Delay(LargePageSize == LargePageMax ? CountAfter : TimeSpan.Zero, time, cancellationToken);
        var pace = new Pace(time, rate < int.MaxValue / CountingSpeed ? rate * CountingSpeed : null);
        pace._shared = _shared;
        foreach (var queue in registers.Configurations.Stripes[0].Queues)
        {
            var request = new ScanRequest(registers.Configuration.Epoch, query.Prefix, query.After, pace.PageSize);
            if (await pace.TryCountAsync(queue.Acceptor, request, cancellationToken) is { } total)
            {
                // Another team has about as many rows for each of its partitions.
                var map = registers.Configuration.Map;
                Expect(map?.CountOf(registers.Configuration.TeamOf(queue.Slot).Holder.Team) is > 0 and var share
                    ? total * Partition.Count / share
                    : total);
                return;
            }
        }
    }

    /// <summary>Counts the rows of a slot; null if it does not list them.</summary>
    public async Task<long?> TryCountAsync(IAcceptor acceptor, ScanRequest request, CancellationToken cancellationToken)
    {
        try
        {
            for (var count = 0L; ;)
            {
                // The first page is listed, so that a small count is exact.
                var (rows, next) = await CountSomeAsync(acceptor, request, mayEstimate: count > 0, cancellationToken);
                count += rows;
                if (next is null)
                {
                    return count;
                }

                request = request with { After = next };
                await AddAsync(Math.Min(rows, request.Limit), bytes: 0, cancellationToken);
            }
        }
        catch (AcceptorUnavailableException)
        {
            return null;
        }
    }

    private static async Task<RowCount> CountSomeAsync(
        IAcceptor acceptor, ScanRequest request, bool mayEstimate, CancellationToken cancellationToken)
    {
        if (mayEstimate && IJournalSource.Of(acceptor) is { } node)
        {
            return await node.CountAsync(request, cancellationToken);
        }

        var page = await acceptor.ScanAsync(request, cancellationToken);
        return new RowCount(page.Rows.Count, page.Complete ? null : page.Rows[^1].Key);
    }

    private sealed class Counting : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _work;

        public Counting(Func<CancellationToken, Task> work) => _work = work(_stop.Token);

        public async ValueTask DisposeAsync()
        {
            await Surroundings.CancelAsync(_stop);
            await _work.ConfigureAwait(Surroundings.AnyOutcome);
            _stop.Dispose();
        }
    }
}
