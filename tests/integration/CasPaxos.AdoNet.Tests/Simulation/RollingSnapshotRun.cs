using CasPaxos.Copies;
using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Copies;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Coordinating;

namespace CasPaxos.AdoNet.Tests;

/// <summary>
/// Rows are made, changed and erased between all calls of a snapshot. The log fails or loses entries, transactions
/// cannot begin, and time or room ends. Each read must show the first moment.
/// </summary>
internal sealed class RollingSnapshotRun : IJournal
{
    private readonly SimulationRandom _random;
    private readonly SimulatedProcess _process = new(new EventQueue(), rate: 1);
    private readonly SortedDictionary<RegisterKey, CutRow> _rows = [];
    private readonly List<CopiedRow> _log = [];
    private readonly RegisterKey[] _keys;
    private readonly int _pageSize;
    private Action? _expire;
    private int _trimmed;
    private int _open;
    private int _rolls;
    private int _savedWhole;

    private RollingSnapshotRun(long seed)
    {
        _random = new(seed);
        _keys = [.. Enumerable.Range(10, _random.Pick([3, 60])).Select(static i => new RegisterKey($"{i}"))];
        _pageSize = _random.Pick([2, 20]);
    }

    public static (string? Violation, int Rolls, int SavedWhole) Run(long seed)
    {
        var run = new RollingSnapshotRun(seed);
        return (run._process.Play(run.PlayAsync), run._rolls, run._savedWhole);
    }

    public Task<JournalPage> ReadChangesAsync(long epoch, long? position, CancellationToken cancellationToken) =>
        CallAsync(() =>
        {
            if (_random.Chance(0.1))
            {
                throw new AcceptorUnavailableException("It does not answer.", mayHaveTakenEffect: false);
            }

            _trimmed = _random.Chance(0.03) ? _log.Count : _trimmed;
            var changes = _log.Skip((int)position!.Value).Take(_random.Pick([3, 100])).ToList();
            var next = position.Value + changes.Count;
            return position < _trimmed ? new JournalPage(null, _log.Count) : new(changes, next, _log.Count - next);
        });

    private static string Describe(IEnumerable<CutRow> rows) => string.Join(' ', rows
        .Where(static row => !row.Accepted.IsZero)
        .Select(static row => $"{row.Key}@{row.Accepted.Counter}={Convert.ToHexString(row.Value.Span)}"));

    private Task<T> CallAsync<T>(Func<T> execute)
    {
        Write(_random.Between(0, 2));
        var result = execute();
        Write(_random.Between(0, 1));
        if (_random.Chance(0.05))
        {
            _expire?.Invoke();
        }

        return Task.FromResult(result);
    }

    private void Write(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var key = _random.Pick<RegisterKey>(_keys);
            var row = new CutRow(key, new(_log.Count + 1, default), BitConverter.GetBytes(_random.NextBits()));
            _rows[key] = row;
            _log.Add(new(key, row.Accepted));
            if (_random.Chance(0.3))
            {
                _rows.Remove(key);
            }
        }
    }

    private async Task<string?> PlayAsync()
    {
        Write(_keys.Length);
        long? start = _random.Chance(0.9) ? _log.Count : null;
        Write(_random.Between(0, 2));
        var expected = Describe(_rows.Values);
        var saved = new SavedRows(
            () => new MemoryStream(), _random.Pick([1_000, 99_000, 99_000]), () => _random.Pick([40, 9_000, 9_000]));
        await using (var snapshot = new RollingSnapshot(new Transaction(this), saved, this, epoch: 1, start))
        {
            for (var round = 0; round < 8; round++)
            {
                await MoveOnAsync(snapshot);
                var found = _random.Chance(0.5) ? await ListAsync(snapshot) : await LookUpAsync(snapshot);
                if (Describe(found) != expected)
                {
                    return $"the snapshot shows {Describe(found)} instead of {expected}";
                }
            }

            _savedWhole += snapshot.Transaction is null ? 1 : 0;
        }

        return _open == 0 ? null : $"the snapshot has left {_open} transactions open";
    }

    private async Task MoveOnAsync(RollingSnapshot snapshot)
    {
        using var deadline = new CancellationTokenSource();
        _expire = deadline.Cancel;
        if (_random.Chance(0.1))
        {
            await snapshot.TrySaveAllAsync(pages: 2, deadline.Token);
        }
        else if (await snapshot.TryRollAsync(() => CallAsync(TryBegin), deadline.Token))
        {
            _rolls++;
        }

        _expire = null;

        IReadTransaction? TryBegin() => _random.Chance(0.9) ? new Transaction(this) : null;
    }

    private async Task<List<CutRow>> ListAsync(RollingSnapshot snapshot)
    {
        var rows = new List<CutRow>();
        for (CutPage? page = null; page is not { Complete: true };)
        {
            page = await snapshot.ReadAsync(page?.Rows[^1].Key, _random.Pick([4, 100]));
            rows.AddRange(page.Rows);
        }

        return rows;
    }

    private async Task<List<CutRow>> LookUpAsync(RollingSnapshot snapshot)
    {
        var rows = new List<CutRow>();
        while (rows.Count < _keys.Length)
        {
            rows.AddRange(await snapshot.ReadKeysAsync(_keys[rows.Count..]));
        }

        return rows;
    }

    /// <summary>Its answers are short, as if the values were large.</summary>
    private sealed class Transaction : IReadTransaction
    {
        private readonly RollingSnapshotRun _run;
        private readonly List<CutRow> _rows;

        public Transaction(RollingSnapshotRun run)
        {
            _run = run;
            _rows = [.. run._rows.Values];
            run._open++;
        }

        public Task<CutPage> ReadAsync(RegisterKey? after, int limit) => _run.CallAsync(() =>
        {
            var rest = _rows.FindAll(row => !(row.Key <= after));
            var count = Math.Min(limit, _run._pageSize);
            return new CutPage([.. rest.Take(count)], Complete: rest.Count < count);
        });

        public Task<IReadOnlyList<CutRow>> ReadKeysAsync(IReadOnlyList<RegisterKey> keys) =>
            _run.CallAsync<IReadOnlyList<CutRow>>(() => [.. keys.Take(_run._pageSize).Select(
                key => _rows.FirstOrDefault(row => row.Key == key, new(key, Ballot.Zero, default)))]);

        public ValueTask DisposeAsync()
        {
            _rows.Clear();
            _run._open--;
            return ValueTask.CompletedTask;
        }
    }
}
