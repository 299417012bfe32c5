using Bank.Messaging;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Coordinating;

namespace CasPaxos.Orleans.Journals.Tests.Outboxes;

/// <summary>
/// Two grains send letters to each other through the sample's outbox and inbox. Each has two activations, which pause
/// and crash, and whose clocks are wrong. A request may lose its answer, or take effect late. Letters are lost,
/// repeated and reordered. In every third seed only one grain sends, and an operator undoes it. At the end, only
/// reminders call the grains.
/// </summary>
internal sealed class OutboxRun(long seed)
{
    private const long Millisecond = TimeSpan.TicksPerMillisecond;

    private readonly EventQueue _events = new();
    private readonly SimulationRandom _random = new(seed);
    private readonly (long ETag, Books Books)[] _stored = [(0, Empty()), (0, Empty())];
    private readonly Reminder?[] _reminders = new Reminder?[2];
    private readonly SimulatedActivation?[] _active = new SimulatedActivation?[4];
    private readonly List<Books> _backups = [Empty()];
    private readonly HashSet<int> _committed = [];
    private string? _violation;
    private int _unique;
    private int _undos;
    private bool _isUndoing;
    private bool _isCalm;

    private bool HasUndos => seed % 3 == 0;

    public static (string? Violation, int Applied, int Refused, int TooOld, int Undos) Run(long seed)
    {
        var run = new OutboxRun(seed);
        var violation = new SimulatedProcess(run._events, rate: 1).Play(run.PlayAsync, () => run._violation);
        var dead = run._stored.SelectMany(static one => one.Books.Outbox.Dead).ToList();
        return (
            violation,
            run._stored.Sum(static one => one.Books.Effects.Count),
            dead.Count(static one => one.Receipt == Receipt.Refused),
            dead.Count(static one => one.Receipt == Receipt.TooOld),
            run._undos);
    }

    public (long ETag, Books Books) Read(int grain) => (_stored[grain].ETag, _stored[grain].Books.Copy());

    public long Write(int grain, long etag, Books books)
    {
        _stored[grain] = _stored[grain].ETag == etag ? (++_unique, books) : throw new IOException("Another ETag.");
        _committed.UnionWith(books.Changes);
        _backups.AddRange(grain == 0 ? [books] : []);
        Require(_committed.IsSupersetOf(books.Effects), "phantom: a letter was applied, but its change is not stored");
        Require(books.Effects.Distinct().Count() == books.Effects.Count, "twice: a letter was applied twice");
        RequireReminder(grain);
        return _stored[grain].ETag;
    }

    public IGrainReminder? FindReminder(int grain) => _reminders[grain];

    public IGrainReminder Register(int grain) => _reminders[grain] = new();

    public bool Unregister(int grain, IGrainReminder handle)
    {
        _reminders[grain] = (_reminders[grain] ?? handle) == handle ? null : throw new IOException("Another ETag.");
        RequireReminder(grain);
        return true;
    }

    /// <summary>A request to the storage or the reminders. None outlives an undo.</summary>
    public Task<T> RequestAsync<T>(Func<T> request)
    {
        var (answer, undos) = (new TaskCompletionSource<T>(), _undos);
        var (isLate, isLost) = (Fails(0.04), Fails(0.04));
        _events.After(isLate ? Delay(400) : Delay(20), () =>
        {
            try
            {
                var result = undos == _undos ? request() : throw new IOException("An undo.");
                _events.After(Delay(20), () => _ = isLate || isLost || answer.TrySetResult(result));
            }
            catch (IOException refusal)
            {
                answer.TrySetException(refusal);
            }
        });
        _events.After(50 * Millisecond, () => answer.TrySetException(new TimeoutException()));
        return answer.Task;
    }

    public Task<Receipt> SendAsync(int receiver, Letter<int> letter)
    {
        var answer = new TaskCompletionSource<Receipt>();
        for (var copies = Fails(0.1) ? 0 : Fails(0.3) ? 2 : 1; copies > 0; copies--)
        {
            _events.After(Delay(copies == 1 ? 30 : 1500), () => Pick(receiver).Receive(
                letter, accepts: !Fails(0.1), receipt => _ = Fails(0.1) || answer.TrySetResult(receipt)));
        }

        _events.After(500 * Millisecond, () => answer.TrySetException(new TimeoutException()));
        return answer.Task;
    }

    private static Books Empty() => new([], [], new(), new());

    private async Task<string?> PlayAsync()
    {
        var commits = _random.Pick([0.15, 0.5]);
        for (var steps = _random.Between(5, 60); steps > 0; steps--)
        {
            var (grain, place) = (HasUndos ? 0 : _random.Next(2), _random.Next(_active.Length));
            if (Fails(0.08))
            {
                Crash(place);
            }
            else if (Fails(0.08))
            {
                _active[place]?.Process.Pause(Delay(600), stopsClock: false);
            }
            else if (HasUndos && Fails(0.05))
            {
                await UndoAsync();
            }
            else if (Fails(commits))
            {
                Pick(grain).Commit(++_unique);
            }
            else
            {
                Pick(grain).Tick();
            }

            await SleepAsync(Delay(300));
        }

        await SettleAsync();
        return Judge(sender: 0) ?? Judge(sender: 1);
    }

    /// <summary>The state and the reminder come back separately. Then the operator calls the grain.</summary>
    private async Task UndoAsync()
    {
        Crash(0);
        Crash(1);
        (_undos, _isUndoing) = (_undos + 1, true);
        _stored[0] = (++_unique, _backups[_random.Next(_backups.Count)]);
        _reminders[0] = _random.Chance(0.5) ? null : new();
        for (var isActive = false; !isActive;)
        {
            var called = Pick(0).Activated;
            await SleepAsync(100 * Millisecond);
            isActive = called.IsCompletedSuccessfully;
        }

        _isUndoing = false;
        RequireReminder(0);
    }

    private async Task SettleAsync()
    {
        for (var (place, crashes) = (0, _random.Chance(0.5)); crashes && place < _active.Length; place++)
        {
            Crash(place);
        }

        _isCalm = true;
        for (var ticks = 0; ticks < 20; ticks++)
        {
            await SleepAsync(3000 * Millisecond);
            Enumerable.Range(0, 2).Where(grain => _reminders[grain] is not null).ToList()
                .ForEach(grain => Pick(grain).Tick());
        }
    }

    private string? Judge(int sender)
    {
        var (books, effects) = (_stored[sender].Books, _stored[1 - sender].Books.Effects);
        var refused = books.Outbox.Dead.Where(static dead => dead.Receipt == Receipt.Refused);
        return books.Outbox.Waiting.Count > 0 ? "stranded: a letter still waits"
            : _reminders[sender] is not null ? "restless: a reminder stays without letters"
            : books.Changes.Except(effects).Except(books.Outbox.Dead.Select(static dead => dead.Letter.Body)).Any()
                ? "lost: the letter of a stored change is neither applied nor dead"
            : refused.Any(dead => effects.Contains(dead.Letter.Body)) ? "denied: a refused letter was applied"
            : null;
    }

    private SimulatedActivation Pick(int grain)
    {
        var place = (2 * grain) + (Fails(0.3) ? 1 : 0);
        if (_active[place] is null or { IsLeaving: true } or { Activated.IsFaulted: true })
        {
            var clockError = TimeSpan.FromHours(Fails(0.1) ? _random.Between(-3, 3) : 0);
            _active[place] = new(this, grain, new SimulatedProcess(_events, rate: 1), clockError);
        }

        return _active[place]!;
    }

    private void Crash(int place)
    {
        _active[place]?.Process.IsDead = true;
        _active[place] = null;
    }

    private void RequireReminder(int grain) => Require(
        _isUndoing || _reminders[grain] is not null || _stored[grain].Books.Outbox.Waiting.Count == 0,
        "stranded: a letter is stored without a reminder");

    private void Require(bool holds, string violation) => _violation ??= holds ? null : violation;

    private bool Fails(double chance) => !_isCalm && _random.Chance(chance);

    private long Delay(int millisecondsMax) => _random.NextDelay(1, millisecondsMax * Millisecond);

    private Task SleepAsync(long ticks)
    {
        var awake = new TaskCompletionSource();
        _events.After(ticks, awake.SetResult);
        return awake.Task;
    }

    /// <summary>Each registration is another object, as it has another ETag.</summary>
    private sealed class Reminder : IGrainReminder
    {
        public string ReminderName => "outbox";
    }
}
