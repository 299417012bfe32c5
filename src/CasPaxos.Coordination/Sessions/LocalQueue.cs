namespace CasPaxos.Coordination.Sessions;

/// <summary>
/// The callers of one process that want one lock, in the order of their arrival. Only the first has an entry in the
/// register, so that the cost of a hand-over does not depend on the others, and processes take turns. This queue only
/// delays callers: each gets the lock from the register (rule 28). Safe for concurrent use.
/// </summary>
/// <param name="gate">Guards the queue.</param>
/// <param name="process">The process.</param>
/// <param name="forget">Called under the gate when the queue has neither callers nor a holder.</param>
internal sealed class LocalQueue(Lock gate, ProcessContext process, Action forget)
{
    private const int WindowMax = 32;

    /// <summary>How long a successor waits for the release that would carry its entry.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(10);

    private readonly LinkedList<Waiter> _waiting = [];
    private int _callers;
    private int _admitted;
    private int _window = 1; // So many may join at a time. It widens while sharers get the lock at once.
    private LockHandle? _holder; // The latest one.
    private Waiter? _successor;
    private TimeSpan _grantedAt;
    private volatile bool _isBusy;

    /// <summary>True once an answer has shown that the present callers must wait. False after a failure.</summary>
    public bool IsBusy
    {
        get => _isBusy;
        set => _isBusy = value;
    }

    /// <summary>When a caller last got the lock.</summary>
    public TimeSpan GrantedAt
    {
        get
        {
            lock (gate)
            {
                return _grantedAt;
            }
        }
    }

    /// <summary>Adds a caller, which must call <see cref="Exit"/>. One that does not wait takes no turn.</summary>
    public void Enter(Waiter waiter, bool waits)
    {
        lock (gate)
        {
            _callers++;
            waiter.Node = waits ? _waiting.AddLast(waiter) : null;
            Admit();
        }
    }

    /// <summary>Waits for the turn of a caller, its deadline or its token. Does not throw.</summary>
    /// <returns>The entry that a release has made for the caller; null if there is none.</returns>
    public async Task<Attempt?> WaitAsync(Waiter waiter, TimeSpan deadline, CancellationToken stop)
    {
        for (var until = deadline; ;)
        {
            long seen;
            lock (gate)
            {
                seen = waiter.Changed.Count;
                until = _successor == waiter ? TimeSpans.Min(until, process.Now + Linger) : until;
                if ((waiter.Node?.List is null && _successor != waiter)
                    || process.Now >= until || stop.IsCancellationRequested)
                {
                    waiter.Node?.List?.Remove(waiter.Node);
                    _successor = _successor == waiter ? null : _successor;
                    break;
                }
            }

            await waiter.Changed.WaitAsync(seen, until - process.Now, stop);
        }

        return waiter.Passed is { } passed ? await passed.Task : null;
    }

    /// <summary>Notes that the entry of a caller waits in the register.</summary>
    public void Block(Waiter waiter)
    {
        lock (gate)
        {
            (waiter.HasWaited, _isBusy, _window) = (true, true, 1);
        }
    }

    /// <summary>Removes a caller, and admits the next ones.</summary>
    /// <param name="waiter">The caller.</param>
    /// <param name="handle">Its lock; null if it has got none.</param>
    public void Exit(Waiter waiter, LockHandle? handle)
    {
        lock (gate)
        {
            _callers--;
            _admitted -= waiter.IsAdmitted ? 1 : 0;
            if (handle is not null)
            {
                (_isBusy, _grantedAt) = (_isBusy || handle.IsExclusive, process.Now);
                _window = waiter.HasWaited ? 1 : Math.Min(_window + 1, Math.Min(WindowMax, waiter.Options.HoldersMax));
                _holder = waiter.SharesSession ? handle : _holder;
            }

            _isBusy &= _callers > 0 || _holder is { IsExclusive: true };
            Admit();
            ForgetIfUnused();
        }

        handle?.Lost.UnsafeRegister(_ => Release(handle)?.Passed!.SetResult(null), state: null);
    }

    /// <summary>Removes a holder.</summary>
    /// <returns>Its successor, for which the caller must set <see cref="Waiter.Passed"/>; null for none.</returns>
    public Waiter? Release(LockHandle handle)
    {
        lock (gate)
        {
            if (_holder != handle)
            {
                return null;
            }

            (var successor, _successor, _holder) = (_successor, null, null);
            successor?.Passed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            successor?.Changed.Raise();
            ForgetIfUnused();
            return successor;
        }
    }

    private void Admit()
    {
        while (_waiting.First?.Value is { } next && _admitted < (next.IsExclusive ? 1 : _window))
        {
            _waiting.RemoveFirst();
            (next.IsAdmitted, _window) = (true, next.IsExclusive ? 1 : _window);
            _admitted++;
            if (next.SharesSession && _holder is not null && (_holder.IsExclusive || next.IsExclusive))
            {
                _successor = next;
            }

            next.Changed.Raise();
        }
    }

    private void ForgetIfUnused()
    {
        if (_callers == 0 && _holder is null)
        {
            forget();
        }
    }

    /// <summary>One caller. Only the queue changes its properties.</summary>
    /// <param name="options">How it wants the lock.</param>
    /// <param name="sharesSession">False for a lease, which needs a session of its own.</param>
    /// <param name="time">The clock.</param>
    internal sealed class Waiter(LockOptions options, bool sharesSession, TimeProvider time)
    {
        public LockOptions Options => options;

        public bool SharesSession => sharesSession;

        public bool IsExclusive => options.HoldersMax == 1;

        public Signal Changed { get; } = new(time);

        public LinkedListNode<Waiter>? Node { get; set; }

        public bool IsAdmitted { get; set; }

        public bool HasWaited { get; set; }

        /// <summary>Set once a release tries to carry the entry of this caller. Null results if that fails.</summary>
        public TaskCompletionSource<Attempt?>? Passed { get; set; }
    }
}
