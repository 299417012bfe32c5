using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests;

/// <summary>
/// One seed of the store's writer, on a real file and one thread. Restored, copied, cold and large rows go into the
/// table, while other changes of the same keys wait among the recent rows. Transactions fail, and the writer loses its
/// memory. The store must always have the last committed row of each key, and its journal must name each change.
/// </summary>
internal sealed class DirectRowRun : IDisposable
{
    private const int Transactions = 200;

    private static readonly ProposerId Proposer = new(Guid.AllBitsSet);
    private static readonly int[] Sizes = [20, 20, 20, 300, 9_000];

    private readonly Random _random;
    private readonly Func<StoreTransaction> _open;
    private readonly RegisterKey[] _keys;
    private readonly Dictionary<RegisterKey, CopiedRow> _committed = [];
    private readonly Dictionary<RegisterKey, CopiedRow> _pending = [];
    private readonly List<byte[]> _buffers = [];
    private StoreTransaction _store;
    private long _counter = 1;
    private int _loaded;

    private DirectRowRun(Random random, Func<StoreTransaction> open)
    {
        (_random, _open, _store) = (random, open, open());
        _keys = [.. Enumerable.Range(0, random.Next(3, 40)).Select(static key => new RegisterKey($"key/{key}"))];
    }

    /// <returns>The violation, and how many rows were restored or copied to keys that had none.</returns>
    public static (string? Violation, int Loaded) Run(long seed)
    {
        var (random, folder) = (new Random((int)seed), TestStores.NewFolder(inMemory: true));
        var options = TestStores.OptionsFor(Path.Combine(folder, "registers.db")) with
        {
            GenerationBytes = random.Next(200, 8_000),
        };
        var identity = StoredIdentity.OfFirst(Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]), slot: 0);
        try
        {
            Store.Create(options, identity);
            using var held = StoreLock.Take(options.Path);
            using var files = new CheckedFiles(held, options.Files);
            using var run = new DirectRowRun(
                random, () => new(new(Connection.Open(options.Path, files, options.CacheBytes)), identity, options));
            var violation = Enumerable.Range(0, Transactions).Select(run.Step).FirstOrDefault(one => one is not null);
            return (violation, run._loaded);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    public void Dispose() => _store.Dispose();

    private string? Step(int number)
    {
        var position = _store.Journal.LastCommit;
        (_store.IsCold, _store.Mover.KeepsEntries) = (_random.Next(3) == 0, _random.Next(2) == 0);
        for (var changes = _random.Next(1, 6); changes > 0; changes--)
        {
            Change(_keys[_random.Next(_keys.Length)], isRestoring: number < 5);
        }

        if (_random.Next(10) == 0)
        {
            _store.RollBack();
            if (_pending.Values.Any(row => row.Accepted != FirstLoad.LowestBallot
                && _store.Committed.Contains(epoch: 1, row.Key, row.Accepted)))
            {
                return $"a row of transaction {number} counts as committed";
            }

            _pending.Clear();
        }
        else
        {
            _store.Commit();
        }

        _buffers.ForEach(static buffer => Array.Clear(buffer)); // The next requests use them again (rule 23).
        _buffers.Clear();
        if (_random.Next(15) == 0)
        {
            using var crashed = _store;
            _store = _open();
        }

        return FindViolation(position) is { } violation ? $"after transaction {number}, {violation}" : null;
    }

    private void Change(RegisterKey key, bool isRestoring)
    {
        var isNew = _pending.GetValueOrDefault(key, _committed.GetValueOrDefault(key)).Accepted.IsZero;
        _counter = Math.Max(_counter, _store.Recent.Ceiling) + 1;
        var (ballot, value) = (new Ballot(_counter, Proposer), new byte[Sizes[_random.Next(Sizes.Length)]]);
        _random.NextBytes(value);
        _buffers.Add(value);
        switch (_random.Next(3))
        {
            case 0 when isRestoring:
                _loaded += Accept(key, FirstLoad.LowestBallot, value) ? 1 : 0;
                break;
            case 0 when Accept(key, ballot, [1, 2]) // A tombstone.
                && _store.Decide(key, new AcceptorRequest.Erase(1, ballot, 0), _counter) is AcceptorReply.Erased:
                _pending[key] = new CopiedRow(key, Ballot.Zero);
                break;
            case 1 when _store.Install(epoch: 1, _store.Installs.Begin(), new CopiedRow(key, ballot, value)):
                _pending[key] = new CopiedRow(key, ballot, value.ToArray());
                _loaded += isNew ? 1 : 0;
                break;
            default:
                Accept(key, ballot, value);
                break;
        }
    }

    private bool Accept(RegisterKey key, Ballot ballot, byte[] value)
    {
        var request = new AcceptorRequest.Accept(Epoch: 1, ballot, value, Next: Ballot.Zero);
        if (_store.Decide(key, request, _counter) is not AcceptorReply.Accepted)
        {
            return false;
        }

        _pending[key] = new CopiedRow(key, ballot, value.ToArray());
        return true;
    }

    private string? FindViolation(long position)
    {
        var named = (_store.Journal.TryRead(position) ?? _store.Journal.Read(_store.JournalTable, position)).Changes;
        foreach (var (key, row) in _pending)
        {
            _committed[key] = row;
            if (named?.Any(one => one.Key == key && one.Accepted == row.Accepted) == false)
            {
                return $"the journal lacks the change of {key}";
            }
        }

        _pending.Clear();
        foreach (var key in _keys)
        {
            var (expected, found) = (_committed.GetValueOrDefault(key), _store.ReadCommitted(key));
            if (expected.Accepted != (found?.Accepted ?? Ballot.Zero)
                || !expected.Value.Span.SequenceEqual((found?.Value ?? default).Span))
            {
                return $"{key} does not have the row that was committed with {expected.Accepted}";
            }
        }

        return null;
    }
}
