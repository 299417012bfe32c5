using CasPaxos.ChangeLogs;
using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.ChangeLogs;

/// <summary>An entry of a change log.</summary>
/// <param name="Id">It ascends, and may leave gaps.</param>
/// <param name="Key">The key as it is stored. It is empty in the first entry of a log.</param>
/// <param name="Accepted">The row's new ballot; zero after an erasure.</param>
internal readonly record struct LoggedChange(long Id, byte[] Key, Ballot Accepted);

/// <summary>
/// The table that the triggers of a database fill. Each method throws <see cref="AcceptorUnavailableException"/> if the
/// replica does not serve. Safe for concurrent use.
/// </summary>
internal interface IChangeTable
{
    /// <summary>Also throws if the log is on, and the replica has another epoch.</summary>
    Task<ChangeLogView> LookAsync(long epoch, CancellationToken cancellationToken);

    /// <summary>Returns when each write that had drawn an id before the call has ended.</summary>
    Task FenceAsync(CancellationToken cancellationToken);

    /// <summary>Returns the first entries of a range, as of one moment. Both ends belong to the range.</summary>
    Task<List<LoggedChange>> ReadAsync(long first, long last, int limit, CancellationToken cancellationToken);
}

/// <summary>
/// Reads the change log of a database as a journal (rule 54). It stores nothing, so readers need not know of each
/// other. Safe for concurrent use.
/// </summary>
/// <param name="table">The log.</param>
/// <param name="pageSize">The most changes in an answer.</param>
internal sealed class ChangeLog(IChangeTable table, int pageSize = 4000) : IJournal
{
    private volatile bool _wasOn;
    private long _outdatedAt;

    /// <summary>What the last answer has shown. An outage does not change it.</summary>
    public bool WasOn => _wasOn;

    /// <summary>True if the last answer has shown an outdated log, and is recent. The reader may have moved.</summary>
    public bool WasOutdated => Volatile.Read(ref _outdatedAt) is not 0 and var at
        && Surroundings.Clock.GetElapsedTime(at) < TimeSpan.FromMinutes(2);

    public async Task<ChangeLogView> LookAsync(long epoch, CancellationToken cancellationToken)
    {
        var view = await table.LookAsync(epoch, cancellationToken);
        _wasOn = view.History is not null;
        Volatile.Write(ref _outdatedAt, view.IsOutdated ? Surroundings.Clock.GetTimestamp() : 0);
        return view;
    }

    public async Task<JournalPage> ReadChangesAsync(long epoch, long? position, CancellationToken cancellationToken)
    {
        var view = await LookAsync(epoch, cancellationToken);
        if (view.History is null)
        {
            return JournalPage.None;
        }

        if (ChangeLogRules.FindEntry(view, position) is { } from
            && await TryReadAsync(epoch, view, from, cancellationToken) is { } page)
        {
            return page;
        }

        // The caller reads all rows next. It must see each write with a lower id, because no later page names it.
        await table.FenceAsync(cancellationToken);
        return new(Changes: null, ChangeLogRules.PositionOf(view, view.Last));
    }

    private static List<long> IdsOf(List<LoggedChange> entries) => entries.ConvertAll(static entry => entry.Id);

    private async Task<JournalPage?> TryReadAsync(long epoch, ChangeLogView view, long from, CancellationToken stop)
    {
        if (from == view.Last)
        {
            return new([], ChangeLogRules.PositionOf(view, from));
        }

        // The range ends at an id that was drawn before the fence, so the fence covers all of it.
        var entries = await table.ReadAsync(from, view.Last, pageSize + 1, stop);
        if (ChangeLogRules.NeedsFence(IdsOf(entries)))
        {
            await table.FenceAsync(stop);
            entries = await table.ReadAsync(from, view.Last, pageSize + 1, stop);
        }

        if (!ChangeLogRules.Continues(view, await LookAsync(epoch, stop), from, IdsOf(entries)))
        {
            return null;
        }

        var changes = new List<CopiedRow>(entries.Count);
        foreach (var entry in entries.Skip(1))
        {
            if (RegisterKey.TryFromUtf8(entry.Key, out var key)) // No client has written an invalid key.
            {
                changes.Add(new(key, entry.Accepted));
            }
        }

        return new(changes, ChangeLogRules.PositionOf(view, entries[^1].Id), Left: view.Last - entries[^1].Id);
    }
}
