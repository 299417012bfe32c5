using System.Text;
using CasPaxos.ChangeLogs;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Coordinating;

namespace CasPaxos.AdoNet.Tests;

/// <summary>
/// Writers commit in any order, or roll back. Ids jump, and writes trim in small steps that leave holes. The log loses
/// its start or its end, or lacks a trigger for a while. After each last page, a reader must know every write that was
/// committed before it asked.
/// </summary>
internal sealed class ChangeLogRun : IChangeTable
{
    private readonly SimulationRandom _random;
    private readonly SimulatedProcess _process = new(new EventQueue(), rate: 1);
    private readonly SortedDictionary<long, string> _entries = new() { [1] = "" };
    private readonly Dictionary<string, long> _inFlight = [];
    private readonly List<string> _committed = [];
    private long _lastId = 1;
    private int _history;
    private bool _hasTrigger = true;
    private bool _isOver;
    private int _writes;
    private int _answers;
    private int _refusals;

    private ChangeLogRun(long seed) => _random = new(seed);

    public static (string? Violation, int Answers, int Refusals) Run(long seed)
    {
        var run = new ChangeLogRun(seed);
        return (run._process.Play(run.PlayAsync, () => null), run._answers, run._refusals);
    }

    public Task<ChangeLogView> LookAsync(long epoch, CancellationToken cancellationToken) =>
        CallAsync(() => new ChangeLogView(_hasTrigger ? $"{_history}" : null, _entries.Keys.Max()));

    public async Task FenceAsync(CancellationToken cancellationToken)
    {
        var begun = await CallAsync(() => _inFlight.Keys.ToList());
        while (begun.Exists(_inFlight.ContainsKey))
        {
            await WaitAsync(most: 2);
        }
    }

    public Task<List<LoggedChange>> ReadAsync(long first, long last, int limit, CancellationToken cancellationToken) =>
        CallAsync(() => _entries.Where(entry => entry.Key >= first && entry.Key <= last).Take(limit)
            .Select(static entry => new LoggedChange(entry.Key, Encoding.UTF8.GetBytes(entry.Value), default))
            .ToList());

    private Task WaitAsync(int most) => Task.Delay(TimeSpan.FromMilliseconds(_random.Between(1, most)), _process.Clock);

    private async Task<T> CallAsync<T>(Func<T> execute)
    {
        await WaitAsync(_random.Pick([2, 2, 60]));
        var result = execute();
        await WaitAsync(most: 2);
        return result;
    }

    private async Task<string?> PlayAsync()
    {
        Task[] work = [WriteAsync(), WriteAsync(), WriteAsync(), DisturbAsync()];
        var violation = await FollowAsync();
        _isOver = true;
        foreach (var one in work)
        {
            await one;
        }

        return violation;
    }

    private async Task<string?> FollowAsync()
    {
        var (log, position, known) = (new ChangeLog(this, _random.Pick([3, 50])), (long?)null, new HashSet<string>());
        for (var round = 0; round < 60; round++)
        {
            var owed = _committed.ToList();
            var page = await log.ReadChangesAsync(epoch: 1, position, CancellationToken.None);
            _ = page.Changes is null ? _refusals++ : _answers++;

            // Without an answer, it compares all rows. It keeps its position while the log is off, as a backup may.
            known.UnionWith(page.Changes?.Select(static row => row.Key.Text) ?? (page.HasJournal ? _committed : []));
            position = page.HasJournal ? page.Next : position;
            if (page is { HasJournal: true, Left: 0 } && owed.Except(known).FirstOrDefault() is { } key)
            {
                return $"the log has answered without write {key}";
            }

            await WaitAsync(_random.Pick([1, 80]));
        }

        return null;
    }

    private async Task WriteAsync()
    {
        while (!_isOver)
        {
            var (key, id, history, isLogged) = ($"{++_writes}", ++_lastId, _history, _hasTrigger);
            _inFlight.Add(key, id);
            await WaitAsync(_random.Pick([3, 40]));
            _inFlight.Remove(key);

            // DDL waits for a write in flight, and a crash ends it. So no write spans two histories.
            if (history == _history && _random.Chance(0.9))
            {
                _committed.Add(key);
                _ = isLogged && _entries.TryAdd(id, key);
                Remove(old => isLogged && ChangeLogRules.MayTrim(old, id) && _random.Chance(0.3));
            }

            await WaitAsync(most: 20);
        }
    }

    private async Task DisturbAsync()
    {
        while (!_isOver)
        {
            await WaitAsync(most: 600);
            var last = _entries.Keys.Max();
            switch (_random.Between(0, 3))
            {
                case 0: // An operator deletes the oldest entries.
                    Remove(id => id < _inFlight.Values.Append(last).Min());
                    break;
                case 1: // A standby lacks the last entries, and draws their ids again.
                    Remove(id => id > Math.Max(_entries.Keys.Min(), last - _random.Between(0, 4)));
                    (_history, _lastId) = (_history + 1, _entries.Keys.Max());
                    break;
                case 2:
                    _lastId += ChangeLogRules.KeptIds - _random.Between(0, 20);
                    break;
                default:
                    (_hasTrigger, _history) = (false, _history + 1);
                    await WaitAsync(most: 30);
                    (_hasTrigger, _history) = (true, _history + 1);
                    break;
            }
        }
    }

    private void Remove(Func<long, bool> isGone) =>
        _entries.Keys.Where(isGone).ToList().ForEach(id => _entries.Remove(id));
}
