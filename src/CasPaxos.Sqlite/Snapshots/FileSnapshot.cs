using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Sqlite.Journal;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Snapshots;

/// <summary>
/// A snapshot of a node's store: its live rows, overlaid with saved old ones (rule 33). A long read of SQLite would
/// keep the log from being emptied, and the store would refuse writes. Safe for concurrent use.
/// </summary>
internal sealed class FileSnapshot : IStoreSnapshot
{
    private const int LatestMax = 4096;
    private const int KeysAtOnce = 100;

    private readonly object _gate = new(); // The writer waits on it during the hold.
    private readonly HashSet<RegisterKey> _latest = []; // Some of the keys that are saved. Only the writer uses it.
    private readonly Store _store;
    private readonly Hold _hold;
    private readonly RowSaver _saver;
    private string _end = "its snapshot has ended.";

    /// <exception cref="StoreException">The store cannot take part in the cut.</exception>
    public FileSnapshot(Store store, long epoch, SqliteAcceptorOptions options)
    {
        (_store, _hold) = (store, new Hold(epoch));
        _saver = _hold.FindRefusal(new StoreState(store.Identity.Incarnation, store.Identity.Configuration)) is { } no
            ? throw new StoreException(no)
            : new RowSaver(new SavedRows(store.Path, options.SavedBytesMax), options.Memory.Group, End);
    }

    public Task HoldAsync(TimeSpan limit)
    {
        var job = new HoldJob(this, limit);
        _store.Add(job);
        return job.Answer.Task;
    }

    public Task<bool> ReleaseAsync()
    {
        lock (_gate)
        {
            Monitor.Pulse(_gate);
            return Task.FromResult(_hold.Release());
        }
    }

    public async Task<CutPage> ReadAsync(RegisterKey? after, int limit)
    {
        var request = new ScanRequest(_store.Recent.State.Epoch, "", after, limit) { WithValues = true };
        var page = await _store.ScanAsync(request);
        var live = new CutPage(
            [.. page.Rows.Select(static row => new CutRow(row.Key, row.AcceptedBallot, row.Value))], page.Complete);

        // A row that is saved between two steps has changed after the live page was read, which therefore has it too.
        var (saved, bytes) = (new List<CutRow>(), 0L);
        RegisterKey? until = live.Complete ? null : live.Rows[^1].Key;
        while (true)
        {
            var step = await ReadSavedAsync(rows => rows.Read(after, until));
            foreach (var row in step.Rows)
            {
                saved.Add(row);
                (after, bytes) = (row.Key, bytes + row.Value.Length);
                if (saved.Count == limit || bytes >= ScanRequest.ValueBytesMax || row.Key >= until)
                {
                    return CutPage.Overlay(live, new CutPage(saved, Complete: false));
                }
            }

            if (step.Complete)
            {
                return CutPage.Overlay(live, new CutPage(saved, Complete: true));
            }
        }
    }

    /// <inheritdoc cref="IJournaledSnapshots.ReadKeysAsync"/>
    public async Task<IReadOnlyList<CutRow>> ReadAsync(IReadOnlyList<RegisterKey> keys)
    {
        var (rows, bytes) = (new List<CutRow>(keys.Count), 0L);
        var current = await FollowingStore.ReadRowsAsync(_store, epoch: null, keys, withValues: true);
        foreach (var some in current.Chunk(KeysAtOnce).TakeWhile(_ => bytes < ScanRequest.ValueBytesMax))
        {
            await ReadSavedAsync(saved =>
            {
                foreach (var live in some.TakeWhile(_ => bytes < ScanRequest.ValueBytesMax))
                {
                    rows.Add(saved.Find(live.Key) ?? new CutRow(live.Key, live.Accepted, live.Value));
                    bytes += rows[^1].Value.Length;
                }

                return true;
            });
        }

        return rows;
    }

    /// <summary>Saves the row of a key before its first change. A failure ends the snapshot, not the write.</summary>
    /// <param name="key">The register.</param>
    /// <param name="transaction">The transaction that is about to change it.</param>
    /// <returns>False if the snapshot has ended.</returns>
    public bool Save(RegisterKey key, StoreTransaction transaction)
    {
        lock (_gate)
        {
            if (_hold.IsEnded)
            {
                return false;
            }
        }

        try
        {
            if (_latest.Count == LatestMax)
            {
                _latest.Clear(); // The saver ignores a further row of a key.
            }

            if (_latest.Add(key))
            {
                _saver.Add(key, transaction.ReadCommitted(key), transaction.Journal.LastCommit);
            }

            return true;
        }
        catch (Exception failure) when (failure is StoreException or OutOfMemoryException)
        {
            End(failure);
            _ = Detached.Start(() => Task.Run(Dispose)); // To delete a large file takes time.
            return false;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _hold.End();
            Monitor.Pulse(_gate);
        }

        _saver.Dispose();
    }

    private void End(Exception failure)
    {
        lock (_gate)
        {
            _hold.End();
            _end = $"its snapshot has ended: {failure.Message}";
        }
    }

    /// <summary>Call it after the live rows were read. Only a kept snapshot has saved all of their changes.</summary>
    private Task<T> ReadSavedAsync<T>(Func<SavedRows, T> read)
    {
        lock (_gate)
        {
            return _hold.IsKept ? _saver.ReadAsync(read) : throw new StoreException(_end);
        }
    }

    /// <summary>Blocks the only writer of the store until the release, or until the limit (rule 31).</summary>
    private void StandStill(StoreTransaction transaction, TimeSpan limit, TaskCompletionSource answer)
    {
        lock (_gate)
        {
            var identity = transaction.Identity;
            if (_hold.Begin(new StoreState(identity.Incarnation, identity.Configuration)) is { } refusal)
            {
                answer.SetException(new StoreException(refusal));
                return;
            }

            transaction.SaveRowsFor(this);
            answer.SetResult();
            var began = Stopwatch.GetTimestamp();
            while (_hold.StopsChanges && limit - Stopwatch.GetElapsedTime(began) is { TotalMilliseconds: >= 1 } left)
            {
                Monitor.Wait(_gate, left);
            }

            _hold.Expire();
        }
    }

    private sealed class HoldJob(FileSnapshot snapshot, TimeSpan limit) : StoreJob
    {
        public TaskCompletionSource Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override void Run(StoreTransaction transaction)
        {
        }

        public override void Complete()
        {
        }

        public override void Follow(StoreTransaction transaction) => snapshot.StandStill(transaction, limit, Answer);

        public override void Fail(StoreException reason) => Answer.TrySetException(reason);
    }
}
