using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Background;

/// <summary>
/// Lets one job take what the users leave. While they are busy, it has small batches, and pays for each from the shared
/// budget. A job that only reads or copies sees the users' writes in a node's journal. One caller at a time.
/// </summary>
internal sealed class UsersFirst(BackgroundBudget budget)
{
    /// <summary>A user's request may wait behind a whole batch.</summary>
    private const int BusyPageSize = 100, BusyChanges = 8;

    private const int ManyDeletions = 20;
    private const int UrgentPages = 10;

    /// <summary>Heartbeats and sessions alone stay below this.</summary>
    private const int BusyWritesPerSecond = 20;

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SmallPagesMax = TimeSpan.FromMinutes(2);

    private readonly long _began = budget.Time.GetTimestamp();
    private TimeSpan _patience = TimeSpan.MaxValue;
    private (long Position, long At)? _looked;
    private bool _areBusy;
    private bool _hasMuchToDelete;

    /// <summary>The time that its batches have taken, without the rests.</summary>
    public TimeSpan Worked { get; private set; }

    /// <summary>Makes a job that is in no hurry pay for its pages even while no user writes.</summary>
    public bool AlwaysRests { get; set; }

    private TimeProvider Time => budget.Time;

    private bool Yields => _areBusy && Time.GetElapsedTime(_began) < _patience;

    /// <summary>A job that writes cannot tell the users' changes from its own, so it takes them to be busy.</summary>
    /// <param name="budget">The shared budget.</param>
    /// <param name="patience">After this time it goes at full speed, so that the users cannot outrun it.</param>
    public static UsersFirst ForWriter(BackgroundBudget budget, TimeSpan patience) =>
        new(budget) { _areBusy = true, _patience = patience };

    /// <summary>Returns the size of the next page.</summary>
    public int Limit(int pageSize) => Yields ? Math.Min(pageSize, BusyPageSize) : pageSize;

    /// <summary>
    /// Does the same for a job that restores redundancy. A small page spends most of its time on round trips, so a
    /// large store would take days.
    /// </summary>
    public int LimitUrgent(int pageSize) =>
        Math.Min(pageSize, Limit(pageSize) * (Time.GetElapsedTime(_began) < SmallPagesMax ? 1 : UrgentPages));

    /// <summary>Returns how many registers to change at once.</summary>
    public int LimitChanges(int changes) => Yields ? Math.Min(changes, BusyChanges) : changes;

    /// <summary>Runs one batch, and rests afterwards.</summary>
    public Task<T> RunAsync<T>(Func<Task<T>> batch, CancellationToken stop) => RunAsync(batch, RestAsync, stop);

    /// <summary>Does the same for a page of a periodic job, which also keeps to its share of the disks.</summary>
    public Task<T> ScanAsync<T>(Func<Task<T>> page, CancellationToken stop) => RunAsync(page, RestAfterScanAsync, stop);

    /// <summary>If a page has much to delete, users cause the work, and it must keep up on any disk.</summary>
    public void OnDeleted(long count) => _hasMuchToDelete = count >= ManyDeletions;

    /// <summary>Call it after each page of a periodic job.</summary>
    public async Task RestAfterScanAsync(TimeSpan worked, CancellationToken stop)
    {
        // Both rests run at once. Task.WhenAll would end on the thread pool if they are cancelled.
        var forUsers = RestAsync(worked, stop);
        await Task.Delay(_hasMuchToDelete ? default : budget.FindDiskRest(worked), Time, stop);
        await forUsers;
    }

    /// <summary>Call it after each page.</summary>
    /// <param name="node">A node that gets the users' writes.</param>
    /// <param name="epoch">The configuration epoch.</param>
    /// <param name="worked">How long the page has taken.</param>
    /// <param name="stop">Ends the rest.</param>
    public async Task RestAsync(IJournaledStore node, long epoch, TimeSpan worked, CancellationToken stop)
    {
        if (_looked is not var (_, at) || Time.GetElapsedTime(at) >= LookInterval)
        {
            await LookAsync(node, epoch, stop);
        }

        await RestAsync(worked, stop);
    }

    private async Task<T> RunAsync<T>(
        Func<Task<T>> batch, Func<TimeSpan, CancellationToken, Task> rest, CancellationToken stop)
    {
        var began = Time.GetTimestamp();
        var result = await batch();
        var worked = Time.GetElapsedTime(began);
        Worked += worked;
        await rest(worked, stop);
        return result;
    }

    private Task RestAsync(TimeSpan worked, CancellationToken stop) =>
        Yields || AlwaysRests ? Task.Delay(budget.Charge(worked), Time, stop) : Task.CompletedTask;

    private async Task LookAsync(IJournaledStore node, long epoch, CancellationToken stop)
    {
        try
        {
            var page = await node.ReadChangesAsync(epoch, _looked?.Position, stop);
            if (_looked is var (_, at) && page.Changes is { } changes)
            {
                var writes = changes.Count(static one => !SystemKeys.IsOwn(one.Key)) + page.Left;
                _areBusy = writes > BusyWritesPerSecond * Time.GetElapsedTime(at).TotalSeconds;
            }

            page = page.Left == 0 ? page : await node.ReadChangesAsync(epoch, position: null, stop);
            _looked = (page.Next, Time.GetTimestamp());
        }
        catch (AcceptorUnavailableException)
        {
            _looked = (_looked?.Position ?? 0, Time.GetTimestamp()); // The work itself reports a silent node.
        }
    }
}
