using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Salvaging;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// The large rows of a store lie in the order of their creation, so a scan by keys costs a read of the disk for each.
/// A spool reads them once in the order of the file, and keeps copies by ranges of keys. It is only a cache (rule D3).
/// </summary>
internal sealed class Spool : IDisposable
{
    /// <summary>SQLite's own layer takes less than 128 KiB in one read.</summary>
    private const int ChunkBytes = 31 * LogFormat.PageBytes;

    /// <summary>For each of four scans, its bucket and the next one, as far as they fit into memory.</summary>
    private const int LoadedMax = 8;

    private const int ChunksAhead = 16;
    private const int SamplesAtOnce = 32;
    private const int PassesMax = 4;

    private readonly Store _store;
    private readonly StoreReaders _reader;
    private readonly WrittenKeys _written;
    private readonly int _memory;
    private readonly List<Bucket> _loaded = []; // The one that was used last is the last.
    private SpoolFile? _file;
    private long _usedAt;
    private long _served;

    /// <exception cref="StoreException">There is no thread for it.</exception>
    public Spool(Store store, int memory)
    {
        (_store, _memory, _written) = (store, memory, new WrittenKeys(memory / 16));
        _reader = new StoreReaders(store.OpenSession, most: 1, waitingMax: LoadedMax);
    }

    /// <summary>Returns false while the copying must leave gaps at the disk for others.</summary>
    public Func<bool> MayReadAhead { get; init; } = static () => true;

    /// <summary>The time since a scan has last found rows here.</summary>
    public TimeSpan Idle => Stopwatch.GetElapsedTime(Volatile.Read(ref _usedAt));

    /// <summary>Its copies go out of date, so a scan that is repeated all day must not keep it for good.</summary>
    public bool IsUsedUp => Volatile.Read(ref _served) > PassesMax * _file!.Rows;

    /// <summary>False if the store may soon need the disk space.</summary>
    public bool HasRoom => _store.FreeBytes > 2 * _file!.Bytes;

    /// <summary>Copies the rows of a range. Returns false if that does not pay, or if the disk has no room.</summary>
    /// <param name="range">The keys.</param>
    /// <param name="awaitTurn">Is called before each piece of work. It may block, or throw to end the work.</param>
    public async Task<bool> FillAsync(ScanRequest range, Action awaitTurn)
    {
        if (await _reader.ReadAsync(session => Plan(session, range, awaitTurn)) is not { } plan)
        {
            return false;
        }

        // When this job has ended, each change of the table is either committed, or will be among the written keys.
        await _store.WriteAsync(transaction => transaction.Registers.Writing = _written.Add);
        _file = new SpoolFile(ScratchFile.CreateBeside(_store.Path), plan);
        var isWhole = await _reader.ReadAsync(session => Copy(session, awaitTurn));
        _usedAt = Stopwatch.GetTimestamp();
        return isWhole;
    }

    /// <summary>Returns the copies that it can read within a time. Safe for concurrent use.</summary>
    public async Task<SpooledRows> ReadAsync(List<RegisterKey> keys, TimeSpan limit)
    {
        var found = new SpooledRows(_written);
        using var late = new CancellationTokenSource(limit);
        foreach (var group in keys.GroupBy(_file!.Plan.BucketOf))
        {
            if (group.Key is not { } number || Load(number) is not { Rows: var rows } bucket)
            {
                continue;
            }

            _ = Load(Math.Min(number + 1, _file.Plan.Buckets - 1));
            await ((Task)rows).WaitAsync(late.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var key in rows.IsCompletedSuccessfully ? group.Where(rows.Result.ContainsKey) : [])
            {
                found.Add(key, rows.Result[key]);
                bucket.Served++;
                Interlocked.Increment(ref _served);
                Volatile.Write(ref _usedAt, Stopwatch.GetTimestamp());
            }
        }

        return found;
    }

    public void Dispose()
    {
        _written.End();
        _store.StopReportingWrites();
        _reader.Dispose();
        _file?.Dispose();
    }

    private SpoolPlan? Plan(StoreSession session, ScanRequest range, Action awaitTurn)
    {
        session.RollBack(); // Each read gets a transaction of its own, so that none holds the log for long.
        var (first, last) = session.Registers.Large.FindIds();
        var (sample, fileBytes) = (new List<(RegisterKey Key, int Bytes)>(), new FileInfo(_store.Path).Length);
        for (var left = SpoolPlan.SamplesFor(fileBytes, _memory); left > 0; left -= SamplesAtOnce)
        {
            awaitTurn();
            var rows = new (RegisterKey, int)?[SamplesAtOnce];
            _store.Prefetcher.ReadAllAsync(
                rows.Length,
                (reader, i) => rows[i] = reader.Registers.Large.Peek(Random.Shared.NextInt64(first, last + 1))).Wait();
            sample.AddRange(rows.OfType<(RegisterKey, int)>());
        }

        return SpoolPlan.Make(range, sample, last - first + 1, fileBytes, _memory, room: _store.FreeBytes / 4);
    }

    /// <summary>
    /// Even the ids of an aged table are far from the order of its pages. So this reads the file itself, which caches
    /// its pages and shows their ids. It trusts nothing of that, and reads each row through SQLite.
    /// </summary>
    private bool Copy(StoreSession session, Action awaitTurn)
    {
        session.RollBack();
        var (chunk, ids, main) = (new byte[ChunkBytes], new List<long>(), session.Connection.FileOf(FileKind.Main));
        var (ahead, discarded) = (Task.CompletedTask, new byte[ChunkBytes]);
        for (long offset = 0, end = new FileInfo(_store.Path).Length; offset < end && HasRoom; offset += ChunkBytes)
        {
            awaitTurn();
            if (offset % (ChunksAhead * ChunkBytes) == 0 && MayReadAhead())
            {
                ahead.Wait();
                ahead = ReadAheadAsync(offset + (ChunksAhead * ChunkBytes), discarded);
            }

            _ = main.Read(chunk, offset);
            for (var page = 0; page < ChunkBytes; page += LogFormat.PageBytes)
            {
                PageRow.FindIds(chunk.AsSpan(page, LogFormat.PageBytes), ids);
            }

            for (var done = 0; done < ids.Count; session.RollBack())
            {
                session.BeginReading();
                for (var mustEnd = _store.Scanner.LimitDiskWait(); done < ids.Count && !mustEnd(); done++)
                {
                    if (session.Registers.Large.TryRead(ids[done], SpoolPlan.ValueBytesMax) is var (key, row))
                    {
                        _file!.Add(key, ids[done], row);
                    }
                }
            }

            ids.Clear();
            _file!.SyncIfDue();
        }

        _file!.Finish();
        return HasRoom;
    }

    /// <summary>Keeps the disk at work while the rows before are being copied.</summary>
    private Task ReadAheadAsync(long offset, byte[] discarded) => _store.Prefetcher.ReadAllAsync(
        count: 1,
        (session, _) =>
        {
            for (var chunk = 0; chunk < ChunksAhead; chunk++)
            {
                session.Connection.FileOf(FileKind.Main).Read(discarded, offset + (chunk * ChunkBytes));
            }
        });

    /// <summary>Returns null while other scans need all buckets that fit into memory.</summary>
    private Bucket? Load(int number)
    {
        lock (_loaded)
        {
            var bucket = _loaded.Find(one => one.Number == number);
            var most = Math.Min(LoadedMax, _file!.Plan.BucketsIn(_memory));
            if (bucket is null && _loaded.Count == most && !_loaded.Remove(_loaded.Find(one => one.MayGo)!))
            {
                return null;
            }

            bucket ??= new(number, _reader.ReadAsync(_ => _store.Prefetcher.Debt.Run(() => _file.Read(number))));
            _loaded.Remove(bucket);
            _loaded.Add(bucket);
            return bucket;
        }
    }

    private sealed class Bucket(int number, Task<Dictionary<RegisterKey, (long Id, AcceptorRow Row)>> rows)
    {
        private static readonly TimeSpan StayMin = TimeSpan.FromSeconds(2);

        private readonly long _loadedAt = Stopwatch.GetTimestamp();

        public int Number => number;

        public Task<Dictionary<RegisterKey, (long Id, AcceptorRow Row)>> Rows => rows;

        /// <summary>About how many rows it has given.</summary>
        public int Served { get; set; }

        /// <summary>Otherwise several scans would read a whole bucket for each of their steps.</summary>
        public bool MayGo => rows.IsFaulted
            || (rows.IsCompleted && (2 * Served >= rows.Result.Count || Stopwatch.GetElapsedTime(_loadedAt) > StayMin));
    }
}
