using CasPaxos.Copies;
using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.ChangeLogs;

/// <summary>A transaction that shows the rows of a database as they were when it began.</summary>
internal interface IReadTransaction : IAsyncDisposable
{
    /// <inheritdoc cref="Cuts.ISnapshotStore.ReadAsync"/>
    Task<CutPage> ReadAsync(RegisterKey? after, int limit);

    /// <inheritdoc cref="IDatabaseSnapshot.ReadKeysAsync"/>
    Task<IReadOnlyList<CutRow>> ReadKeysAsync(IReadOnlyList<RegisterKey> keys);
}

/// <summary>
/// Shows the rows of one moment through a series of short transactions (rule 33). A register is saved before a
/// transaction that has its next change replaces one that lacks it. If that is impossible, the older transaction stays.
/// Not safe for concurrent use.
/// </summary>
/// <param name="first">Shows the moment.</param>
/// <param name="saved">Empty.</param>
/// <param name="journal">The change log of the database. Its pages say exactly how far it goes on.</param>
/// <param name="epoch">The epoch of the moment.</param>
/// <param name="start">A position whose changes the first transaction has; null if the log is off.</param>
internal sealed class RollingSnapshot(
    IReadTransaction first, SavedRows saved, IJournal journal, long epoch, long? start) : IReadTransaction
{
    private long? _position = start;

    /// <summary>Shows the moment for each register that is not saved. Null once all are saved.</summary>
    public IReadTransaction? Transaction { get; private set; } = first;

    /// <summary>False if the present transaction must stay until the end.</summary>
    public bool CanRoll => Transaction is not null && _position is not null;

    public async Task<CutPage> ReadAsync(RegisterKey? after, int limit) => Transaction is null
        ? saved.Read(after, limit)
        : CutPage.Overlay(await Transaction.ReadAsync(after, limit), saved.Read(after, limit));

    public async Task<IReadOnlyList<CutRow>> ReadKeysAsync(IReadOnlyList<RegisterKey> keys)
    {
        var live = Transaction is null
            ? keys.Select(static key => new CutRow(key, Ballot.Zero, default))
            : await Transaction.ReadKeysAsync(keys);
        return SavedRows.TakePage(live.Select(row => saved.Find(row.Key) ?? row));
    }

    /// <summary>Saves all rows and ends the transaction, if they fit into so many pages.</summary>
    public async Task TrySaveAllAsync(int pages, CancellationToken deadline)
    {
        RegisterKey? after = null;
        for (; Transaction is not null && pages > 0 && !deadline.IsCancellationRequested; pages--)
        {
            var page = await Transaction.ReadAsync(after, JournalPage.KeysMax);
            if (!page.Rows.All(saved.TryAdd))
            {
                return;
            }

            if (page.Complete)
            {
                await ReplaceAsync(null);
                return;
            }

            after = page.Rows[^1].Key;
        }
    }

    /// <summary>Replaces the transaction by a new one, if the log can say what has changed in between.</summary>
    /// <param name="begin">Returns null if no transaction can begin on the same run of the server.</param>
    /// <param name="deadline">Gives up for this time. What is saved by then serves the next call.</param>
    public async Task<bool> TryRollAsync(Func<Task<IReadTransaction?>> begin, CancellationToken deadline)
    {
        // The log is read afterwards, so it names every change that the new transaction has.
        if (!CanRoll || await begin() is not { } next)
        {
            return false;
        }

        var isSaved = false;
        try
        {
            isSaved = await SaveChangedAsync(deadline);
            return isSaved;
        }
        finally
        {
            await (isSaved ? ReplaceAsync(next) : next.DisposeAsync());
        }
    }

    public async ValueTask DisposeAsync()
    {
        saved.Dispose();
        await ReplaceAsync(null);
    }

    private ValueTask ReplaceAsync(IReadTransaction? next)
    {
        var old = Transaction;
        Transaction = next;
        return old?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    /// <returns>True if each register that has changed until now is saved.</returns>
    private async Task<bool> SaveChangedAsync(CancellationToken deadline)
    {
        long? end = null;
        while (await TryReadJournalAsync(deadline) is { } page && await SaveAsync(page.Changes, deadline))
        {
            end ??= page.Next + page.Left;
            _position = page.Next;
            if (_position >= end)
            {
                return true;
            }
        }

        return false;
    }

    private async Task<JournalPage?> TryReadJournalAsync(CancellationToken deadline)
    {
        try
        {
            deadline.ThrowIfCancellationRequested();
            return await journal.ReadChangesAsync(epoch, _position, deadline);
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or OperationCanceledException)
        {
            return null;
        }
    }

    private async Task<bool> SaveAsync(IReadOnlyList<CopiedRow>? changes, CancellationToken deadline)
    {
        if (changes is null)
        {
            return GiveUp();
        }

        List<RegisterKey> keys = [.. changes.Select(static row => row.Key).Distinct()];
        keys.RemoveAll(saved.Contains);
        while (keys.Count > 0 && !deadline.IsCancellationRequested)
        {
            var rows = await Transaction!.ReadKeysAsync(keys[..Math.Min(keys.Count, JournalPage.KeysMax)]);
            if (!rows.All(saved.TryAdd))
            {
                return GiveUp();
            }

            keys.RemoveRange(0, rows.Count);
        }

        return keys.Count == 0;
    }

    private bool GiveUp()
    {
        _position = null;
        return false;
    }
}
