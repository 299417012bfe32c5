namespace CasPaxos.Coordination.Watches;

/// <summary>
/// Reads one register when it may have changed, and gives each watcher the latest state (rule 29). Notices only decide
/// when to read. So lost, late or repeated ones cannot make a watch wrong.
/// </summary>
internal sealed class KeyFollower(WatchHub hub, RegisterKey key) : Follower(hub, new(key.Text, IsPrefix: false))
{
    /// <summary>After so many reads without agreement, the writer seems dead. A read then finishes its work.</summary>
    private const int PeeksMax = 5;

    /// <summary>The first wait for a version that was noticed but not found. It doubles with each read.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(10);

    private readonly Signal _changed = new(hub.Process.Time);
    private readonly Signal _rescheduled = new(hub.Process.Time);
    private long[] _noticed = new long[Configuration.SlotsMax + 1];
    private ChosenState? _latest;
    private long _readsBegun;
    private long _lastRead; // The number of the last read that succeeded. The latest state is not older than it.
    private TimeSpan _due = hub.Process.Now + hub.Interval; // The next read that is needed in any case.
    private TimeSpan _dueIfBehind = TimeSpan.MaxValue; // The next read that looks for a noticed version.
    private int _misses;
    private int _failures;

    /// <summary>The slots that have accepted something newer than the latest state.</summary>
    private SlotSet Ahead => _noticed.Index().Where(slot => slot.Item > (_latest?.Version ?? 0))
        .Aggregate(default(SlotSet), static (slots, slot) => slots.With(slot.Index));

    /// <summary>Waits for a state after a position; for the current state if the position is null.</summary>
    /// <returns>Null if the deadline has passed.</returns>
    public async Task<ChosenState?> NextAsync(Position? after, TimeSpan deadline, CancellationToken cancellationToken)
    {
        for (var earlierReads = Volatile.Read(ref _readsBegun); ; cancellationToken.ThrowIfCancellationRequested())
        {
            var seen = _changed.Count;
            ThrowIfFailed();
            var (next, left) = (FindNext(after, earlierReads), deadline - Hub.Process.Now);
            if (next is not null || left <= TimeSpan.Zero)
            {
                return next;
            }

            await _changed.WaitAsync(seen, left, cancellationToken);
        }
    }

    public void TakeNotice(Configuration configuration, int slot, long version)
    {
        lock (Gate)
        {
            Array.Resize(ref _noticed, Math.Max(_noticed.Length, slot + 1));
            var (wasBehind, isNew) = (Ahead.Count > 0, _noticed[slot] != version);
            _noticed[slot] = version;
            if (isNew && Ahead is var ahead && ahead.Contains(slot))
            {
                var due = Hub.Process.Now + (configuration.IsAcceptQuorum(ahead) ? default : Patience);
                (_dueIfBehind, _misses) = (wasBehind ? TimeSpans.Min(_dueIfBehind, due) : due, 0);
                _rescheduled.Raise();
            }
        }
    }

    /// <summary>Takes a state that somebody else has seen chosen, at an unknown time.</summary>
    public void TakeState(ChosenState state)
    {
        lock (Gate)
        {
            if (_latest is null || state.IsAfter(_latest.Position))
            {
                _latest = state;
                _changed.Raise();
            }
            else if (!AreOrdered(state, _latest))
            {
                TakeGap();
            }
        }
    }

    public override void TakeGap()
    {
        lock (Gate)
        {
            _due = TimeSpan.Zero;
            _rescheduled.Raise();
        }
    }

    protected override void WakeWatchers() => _changed.Raise();

    protected override async Task WorkAsync(CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            var (seen, before) = (_rescheduled.Count, Volatile.Read(ref _latest));
            if (!TryBeginRead(out var wait))
            {
                await _rescheduled.WaitAsync(seen, wait, end);
            }
            else if (await Hub.ReadOnceAsync(key, mayWrite: _failures >= PeeksMax, end) is { } state)
            {
                EndRead(state, before);
            }
            else
            {
                await Hub.Process.PauseAsync(Patience / 2 * (1 << Math.Min(_failures++, PeeksMax + 1)), end);
                TakeGap();
            }
        }
    }

    private static bool AreOrdered(ChosenState one, ChosenState other) =>
        one.IsAt(other.Position) || one.IsAfter(other.Position) || other.IsAfter(one.Position);

    private ChosenState? FindNext(Position? after, long earlierReads)
    {
        lock (Gate)
        {
            if (_latest?.IsAt(after) == true)
            {
                return null;
            }

            // The watcher may come from a process that is ahead of this one.
            if (_lastRead > earlierReads || _latest?.IsAfter(after) == true)
            {
                return _latest;
            }

            if (_readsBegun == earlierReads)
            {
                TakeGap();
            }

            return null;
        }
    }

    private bool TryBeginRead(out TimeSpan wait)
    {
        lock (Gate)
        {
            wait = (Ahead.Count > 0 ? TimeSpans.Min(_due, _dueIfBehind) : _due) - Hub.Process.Now;
            if (wait > TimeSpan.Zero)
            {
                return false;
            }

            _readsBegun++;
            _due = Hub.Process.Now + Hub.Interval;
            _dueIfBehind = Hub.Process.Now + (Patience * (1 << Math.Min(++_misses, 24)));
            return true;
        }
    }

    private void EndRead(ChosenState state, ChosenState? before)
    {
        lock (Gate)
        {
            if (!ReferenceEquals(_latest, before) && !AreOrdered(state, _latest!))
            {
                TakeGap();
            }

            _latest = _latest?.IsAfter(state.Position) == true ? _latest : state;
            (_lastRead, _failures) = (_readsBegun, 0);
            _changed.Raise();
        }

        if (state.Record != before?.Record)
        {
            Hub.Publish(state);
        }
    }
}
