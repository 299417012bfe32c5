using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests;

/// <summary>Writes and erases runs of rows in two generations above a table, and lists them in small pages.</summary>
internal sealed class ScanRun(long seed)
{
    private static readonly StoredIdentity Identity = StoredIdentity.OfNew(Guid.Empty, Guid.Empty);
    private static readonly AcceptorState State = new(Epoch: 1, Floor: Ballot.Zero, Row: null);

    private readonly SimulationRandom _random = new(seed);
    private readonly RecentRows _recent = new(Identity, State);
    private readonly SortedDictionary<RegisterKey, AcceptorRow?> _table = [];
    private readonly SortedDictionary<RegisterKey, AcceptorRow?> _written = [];
    private KeyValuePair<RegisterKey, AcceptorRow?>[] _old = [];

    public static (string? Violation, int Rows) Run(long seed)
    {
        var (run, rows) = (new ScanRun(seed), 0);
        for (var step = 1; step <= 30; step++)
        {
            run.Change(step);
            var request = new ScanRequest(1, "", After: null, Limit: run._random.Between(1, 30));
            var expected = RowsOf(run._written, request).ToList();
            if (!run.List(request).SequenceEqual(expected))
            {
                return ($"After step {step}, pages of {request.Limit} do not show the written rows", rows);
            }

            rows += expected.Count;
        }

        return (null, rows);
    }

    private static IEnumerable<ScannedRow> RowsOf(
        SortedDictionary<RegisterKey, AcceptorRow?> rows, ScanRequest range) =>
        from row in rows
        where row.Value is not null && !(row.Key <= range.After) && !(row.Key > range.Through)
        select new ScannedRow(row.Key, row.Value!.Accepted, default, row.Value.Promised);

    private void Change(int step)
    {
        if (_random.Chance(0.3))
        {
            Array.ForEach(_old, row => _table[row.Key] = row.Value);
            _old = _recent.BeginGeneration();
        }

        var ballot = new Ballot(step, new ProposerId(_random.NextGuid()));
        var row = _random.Chance(0.5) ? new AcceptorRow(ballot, ballot, default) : null;
        var share = _random.NextDouble();
        var changed = Enumerable.Range(_random.Next(150), _random.Next(120)).Where(_ => _random.Chance(2 * share))
            .ToDictionary(static number => new RegisterKey($"k/{number:000}"), _ => row);
        _recent.Add(changed, Identity, State, ceiling: 0);
        changed.Keys.ToList().ForEach(key => _written[key] = row);
    }

    private List<ScannedRow> List(ScanRequest request)
    {
        var rows = new List<ScannedRow>();
        for (var isComplete = false; !isComplete;)
        {
            var rest = request with { After = rows is [.., var last] ? last.Key : null };
            var page = RecentScan.ReadAsync(_recent, rest, ReadTableAsync).GetAwaiter().GetResult();
            rows.AddRange(page.Rows);
            isComplete = page.Complete;
        }

        return rows;
    }

    private Task<ScanPage> ReadTableAsync(ScanRequest request)
    {
        var rows = RowsOf(_table, request).Take(request.Limit + 1).ToList();
        return Task.FromResult(new ScanPage([.. rows.Take(request.Limit)], Complete: rows.Count <= request.Limit));
    }
}
