using System.Diagnostics;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Reading;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Shrinks the file of a store once, in short jobs of the writer (rule D8). Another thread first reads the pages of
/// each job, one at a time, so that the writer finds them cached.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="log">Its log.</param>
/// <param name="reader">The other thread.</param>
/// <param name="stop">Ends the work between two steps.</param>
internal sealed class ShrinkSteps(Store store, StoreLog log, StoreReaders reader, CancellationToken stop)
{
    /// <summary>About so much stays unused, and at most so much is moved or freed at once.</summary>
    public const long StepBytes = 1024 * 1024;

    /// <summary>The file is cut after so many bytes, because to cut a lot at once delays the syncs of a disk.</summary>
    private const long CutBytes = 16 * 1024 * 1024;

    /// <summary>Each row changes another page of the keys.</summary>
    private const int StepRows = 24;

    /// <summary>The replicas together rest so many times as long as they work.</summary>
    private const int RestFactor = 4;

    /// <summary>On an overloaded disk, one checkpoint follows the other.</summary>
    private const int CheckpointPollsMax = 100;

    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan RestMax = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckpointPoll = TimeSpan.FromMilliseconds(10);

    private readonly LatestPages _pages = new();

    /// <summary>
    /// Only further changes move recent rows. In a quiet store, a small tombstone would leave the large row of its
    /// register in the table for good.
    /// </summary>
    /// <param name="generation">The present generation of recent rows.</param>
    /// <param name="bytesEach">How much a row frees, on average.</param>
    public async Task MoveRecentAsync(long generation, long bytesEach)
    {
        var rows = (int)Math.Clamp(4 * StepBytes / Math.Max(1, bytesEach), 1, StepRows);
        while (store.Recent.Generation < generation + 2)
        {
            await StepAsync(async () =>
            {
                var (keys, entries) = await store.WriteAsync(step =>
                    (step.Mover.ListNextMoves(rows), step.Mover.OldEntries));
                await FetchAsync(session =>
                {
                    keys.ForEach(key => session.Registers.Touch(key));
                    if (keys.Count < rows)
                    {
                        WriterPrefetch.PartsOf(entries).ForEach(part => session.Recent.Touch(part.After, part.Through));
                    }

                    return true;
                });
                return await store.WriteAsync(step => step.HurriedRows = rows);
            });
        }
    }

    public async Task PackAsync()
    {
        var through = await FetchAsync(static session => LargeTablePacker.FindLastId(session.Connection));
        for (var after = 0L; after < through;)
        {
            (var chosen, after) = await StepAsync(
                () => FetchAsync(session => LargeTablePacker.Choose(session.Connection, after, through)));
            foreach (var ids in chosen.Chunk(StepRows))
            {
                await StepAsync(async () =>
                {
                    await FetchAsync(session => LargeTablePacker.Fetch(session, ids));
                    return await store.WriteAsync(step => LargeTablePacker.Move(step.Connection, ids));
                });
            }
        }
    }

    /// <summary>Moves the last pages into free ones. The file ends earlier when it has got all of its log.</summary>
    public async Task FreeAsync()
    {
        for (var (hasMore, cut) = (true, new FileInfo(store.Path).Length); hasMore;)
        {
            (hasMore, var bytes) = await StepAsync(async () =>
            {
                var pages = await FetchAsync(FetchLastPages);
                return await store.WriteAsync(step => Free(step.Connection, pages));
            });
            if (!hasMore || cut - bytes >= CutBytes)
            {
                log.ShortenNow();
                cut = bytes;
            }
        }
    }

    /// <summary>SQLite may search all free pages for each one that it removes, so each has a time check.</summary>
    private static (bool HasMore, long FileBytes) Free(Connection connection, int pages)
    {
        var began = Stopwatch.GetTimestamp();
        var end = connection.BytesOf("page_count") - ((long)pages * LogFormat.PageBytes);
        while (true)
        {
            connection.Execute("PRAGMA incremental_vacuum(1)");
            var (hasMore, bytes) = (connection.BytesOf("freelist_count") > StepBytes, connection.BytesOf("page_count"));
            if (!hasMore || bytes <= end || Stopwatch.GetElapsedTime(began) >= StepTime)
            {
                return (hasMore, bytes);
            }
        }
    }

    private int FetchLastPages(StoreSession session)
    {
        var connection = session.Connection;
        _pages.Update(connection.FileOf(FileKind.Main), connection.FileOf(FileKind.Log), store.LogBytes);
        return new VacuumReadAhead((number, page) =>
        {
            stop.ThrowIfCancellationRequested();
            _pages.Read(number, page);
        }).Run();
    }

    private Task<T> FetchAsync<T>(Func<StoreSession, T> read) => reader.ReadAsync(session =>
    {
        session.RollBack(); // Each statement gets a transaction of its own, so that none holds the log for long.
        return read(session);
    });

    /// <summary>Waits for a checkpoint, which could not keep up with the steps, and for the store's turn.</summary>
    private async Task<T> StepAsync<T>(Func<Task<T>> step)
    {
        for (var poll = 0; poll < CheckpointPollsMax && log.IsShortening; poll++)
        {
            await Task.Delay(CheckpointPoll, stop);
        }

        var turns = ShrinkTurns.Of(store.Identity.Configuration, store.Identity.Incarnation);
        while (turns.FindWait(TimeProvider.System.GetUtcNow()) is { Ticks: > 0 } wait)
        {
            await Task.Delay(wait, stop);
        }

        var began = Stopwatch.GetTimestamp();
        var result = await step();
        var rest = Stopwatch.GetElapsedTime(began) * RestFactor / turns.Replicas;
        await Task.Delay(rest < RestMax ? rest : RestMax, stop);
        return result;
    }
}
