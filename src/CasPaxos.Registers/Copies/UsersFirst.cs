using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Copies;

/// <summary>
/// Lets bulk work without a rate take what the users leave. While a node's journal shows their writes, the work has
/// small pages, and rests after each. A busier machine needs longer for a page, and so gets longer rests. One caller at
/// a time.
/// </summary>
internal sealed class UsersFirst(TimeProvider time)
{
    private const int BusyPageSize = 100;

    /// <summary>A rest is so many times as long as the work before it.</summary>
    private const int RestFactor = 4;

    /// <summary>Heartbeats and sessions alone stay below this.</summary>
    private const int BusyWritesPerSecond = 20;

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RestMax = TimeSpan.FromSeconds(1);

    private (long Position, long At)? _looked;
    private bool _areBusy;

    /// <summary>Returns how long to rest after work that has taken so long.</summary>
    public static TimeSpan RestAfter(TimeSpan worked) => RestFactor * worked < RestMax ? RestFactor * worked : RestMax;

    /// <summary>Returns the size of the next page.</summary>
    public int Limit(int pageSize) => _areBusy ? Math.Min(pageSize, BusyPageSize) : pageSize;

    /// <summary>Call it after each page.</summary>
    /// <param name="node">A node that gets the users' writes.</param>
    /// <param name="epoch">The configuration epoch.</param>
    /// <param name="worked">How long the page has taken.</param>
    /// <param name="stop">Ends the rest.</param>
    public async Task RestAsync(IJournaledStore node, long epoch, TimeSpan worked, CancellationToken stop)
    {
        if (_looked is not var (_, at) || time.GetElapsedTime(at) >= LookInterval)
        {
            await LookAsync(node, epoch, stop);
        }

        if (_areBusy)
        {
            await Task.Delay(RestAfter(worked), time, stop);
        }
    }

    private async Task LookAsync(IJournaledStore node, long epoch, CancellationToken stop)
    {
        try
        {
            var page = await node.ReadChangesAsync(epoch, _looked?.Position, stop);
            if (_looked is var (_, at) && page.Changes is { } changes)
            {
                var writes = changes.Count(static one => !SystemKeys.IsOwn(one.Key)) + page.Left;
                _areBusy = writes > BusyWritesPerSecond * time.GetElapsedTime(at).TotalSeconds;
            }

            page = page.Left == 0 ? page : await node.ReadChangesAsync(epoch, position: null, stop);
            _looked = (page.Next, time.GetTimestamp());
        }
        catch (AcceptorUnavailableException)
        {
            _looked = (_looked?.Position ?? 0, time.GetTimestamp()); // The work itself reports a silent node.
        }
    }
}
