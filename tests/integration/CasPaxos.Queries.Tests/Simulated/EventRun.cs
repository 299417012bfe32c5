using CasPaxos.Logs.Rules;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Orleans.Queries;
using CasPaxos.Registers.Following;
using CasPaxos.Simulation;

namespace CasPaxos.Queries.Tests.Simulated;

/// <summary>One seed: a grain's log grows, and is cleared, trimmed and put back, while its rows follow it.</summary>
internal sealed class EventRun(long seed)
{
    private const int Clear = 0;

    private readonly SimulationRandom _random = new(seed);
    private readonly List<int> _entries = [];
    private readonly List<(int Number, int Event, long Build)> _rows = [];
    private LogRoot _root = new(Guid.Empty, "log");
    private LedgerEntry? _ledger;
    private long _build = 1;
    private bool _hasOnlyGrown;
    private int _checks;

    public static (string? Violation, int Checks) Run(long seed)
    {
        var run = new EventRun(seed);
        return (Enumerable.Range(1, 80).Select(run.Step).FirstOrDefault(found => found is not null), run._checks);
    }

    private string? Step(int step)
    {
        var index = _random.Between((int)_root.First, _entries.Count);
        switch (_random.Next(20))
        {
            case 0:
                _entries.Add(Clear);
                _hasOnlyGrown = false;
                break;
            case 1:
                _root = _root with { First = index };
                break;
            case 2:
                // An import gives the log a new id. A root that was restored keeps it, and begins an era.
                _entries.RemoveRange(index, _entries.Count - index);
                var earlier = _root with { Next = index, Id = _random.Pick([_root.Id, _random.NextGuid()]) };
                (_root, _hasOnlyGrown) = (WriterRules.BeginEra(earlier, _random.NextGuid(), _random.NextGuid()), false);
                break;
            case 3:
                _build++;
                break;
            case < 10:
                return Pass(_root with { Next = _entries.Count }, failing: _random.Chance(0.2) ? index : -1);
            default:
                _entries.Add(step);
                break;
        }

        return null;
    }

    private string? Pass(LogRoot root, int failing)
    {
        var (cursor, before) = (EventCursor.Begin(_ledger, root, etag: default, _build), _rows.Count);
        _rows.RemoveAll(_ => cursor.DeletesFirst);
        for (var index = (int)cursor.FindStart(root, _build); index < root.Next; index++)
        {
            var data = _entries[index] == Clear ? EventRecords.Cleared : new byte[] { 1 };
            var (step, next) = cursor.Take(new(index, data, default, 0), _build);
            if (step == EventStep.Clear)
            {
                _rows.Clear();
                cursor = next;
            }
            else if (step == EventStep.Map && index != failing)
            {
                _rows.Add((next.Reached.Number, _entries[index], _build));
                cursor = next;
            }
        }

        var (isWhole, mustKeep) = (cursor.FindGap(root, _build) is null, _hasOnlyGrown && failing < 0);
        (_ledger, _hasOnlyGrown, _checks) = (cursor.Reached, true, _checks + (isWhole ? 1 : 0));
        var start = _entries.LastIndexOf(Clear);
        var expected = _entries.Skip(start + 1).Select((raised, index) => (index + 1, raised, _build));
        return isWhole && !_rows.SequenceEqual(expected) ? $"events: the rows are {string.Join(' ', _rows)}"
            : !isWhole && failing < 0 && root.First <= Math.Max(0, start) ? "events: a gap has no cause"
            : (mustKeep || root.First > Math.Max(0, start)) && _rows.Count < before
                ? "events: rows were deleted that cannot be made again"
            : null;
    }
}
