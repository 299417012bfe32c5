using CasPaxos.Partitions;
using CasPaxos.Registers;

namespace CasPaxos.Coordination.Watches;

/// <summary>All watches of a process. Those of one target share a follower. Safe for concurrent use.</summary>
internal sealed class WatchHub : IDisposable
{
    /// <summary>Each notice is compared with each prefix, and each prefix keeps up to 4 MiB of recent states.</summary>
    public const int PrefixesMax = 256;

    private readonly Lock _gate = new();
    private readonly Dictionary<WatchTarget, Follower> _followers = [];
    private readonly CancellationTokenSource _closed = new();
    private readonly int _watchesMax;
    private volatile PrefixFollower[] _prefixes = [];
    private int _watches;
    private long _reads;

    public WatchHub(ProcessContext process, CoordinationOptions options)
    {
        (Process, _watchesMax) = (process, options.WatchesMax);
        Source = process.Registers.Find<IWatchable>()?.CreateSource(process) ?? new WatchSource(process);
        Interval = options.WatchInterval ?? TimeSpan.FromSeconds(Source.HasNotices ? 5 : 0.25);
    }

    public ProcessContext Process { get; }

    public WatchSource Source { get; }

    /// <summary>See <see cref="CoordinationOptions.WatchInterval"/>.</summary>
    public TimeSpan Interval { get; }

    public CancellationToken Closed => _closed.Token;

    /// <summary>The reads that watches have cost so far.</summary>
    public long Reads => Volatile.Read(ref _reads);

    /// <inheritdoc cref="KeyFollower.NextAsync"/>
    public async Task<ChosenState?> NextAsync(
        RegisterKey key, Position? after, TimeSpan deadline, CancellationToken cancellationToken)
    {
        SystemKeys.Refuse(key);
        using var follower = (KeyFollower)Enter(new(key.Text, IsPrefix: false), subscribes: after is not null);
        return await follower.NextAsync(after, deadline, cancellationToken);
    }

    /// <summary>Follows a prefix until the result is disposed.</summary>
    public PrefixFollower Follow(string prefix) => (PrefixFollower)Enter(new(prefix, IsPrefix: true), subscribes: true);

    /// <summary>Counts a watch until the result is disposed.</summary>
    /// <exception cref="WatchLimitException">There are too many.</exception>
    public Reservation Admit()
    {
        var reservation = new Reservation(this);
        if (Interlocked.Increment(ref _watches) > _watchesMax)
        {
            reservation.Dispose();
            throw new WatchLimitException($"This process has {_watchesMax} watches. End some, or raise WatchesMax.");
        }

        return reservation;
    }

    /// <summary>Takes an answer of an acceptor.</summary>
    public void TakeNotices(Configuration configuration, int slot, ItemPage<Notice> page)
    {
        lock (_gate)
        {
            foreach (var follower in page.IsGap ? _followers.Values.AsEnumerable() : [])
            {
                follower.TakeGap();
            }

            foreach (var (key, version) in page.Items)
            {
                var (target, prefixes) = (new WatchTarget(key.Text, IsPrefix: false), PrefixesOf(key));
                var follower = prefixes.Length > 0 ? TryEnter(target, subscribes: false) : Find(target);
                ((KeyFollower?)follower)?.TakeNotice(configuration.For(key), slot, version);
                if (follower is null)
                {
                    Array.ForEach(prefixes, static prefix => prefix.TakeGap());
                }
                else if (prefixes.Length > 0)
                {
                    follower.Dispose();
                }
            }
        }
    }

    /// <summary>Takes a state that a proposer of this process, or a silo, has seen chosen.</summary>
    public void TakeState(ChosenState state)
    {
        ((KeyFollower?)Find(new WatchTarget(state.Key.Text, IsPrefix: false)))?.TakeState(state);
        Publish(state);
    }

    /// <summary>Passes a state to the watches of its prefixes.</summary>
    public void Publish(ChosenState state)
    {
        foreach (var prefix in PrefixesOf(state.Key))
        {
            prefix.TakeState(state);
        }
    }

    public Follower? Find(WatchTarget target)
    {
        lock (_gate)
        {
            return _followers.GetValueOrDefault(target);
        }
    }

    /// <inheritdoc cref="WatchSource.ReadAsync"/>
    public Task<ChosenState?> ReadOnceAsync(RegisterKey key, bool mayWrite, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _reads);
        Process.Telemetry.Reads.Active.Add(1);
        return Source.ReadAsync(key, mayWrite, cancellationToken);
    }

    /// <summary>Ends all watches with <see cref="ObjectDisposedException"/>.</summary>
    public void Dispose() => _closed.Cancel();

    private PrefixFollower[] PrefixesOf(RegisterKey key) => _prefixes is [] || SystemKeys.Contains(key) ? []
        : Array.FindAll(_prefixes, prefix => key.Text.StartsWith(prefix.Target.Text, StringComparison.Ordinal));

    private Follower Enter(WatchTarget target, bool subscribes)
    {
        ObjectDisposedException.ThrowIf(Closed.IsCancellationRequested, typeof(Coordinator));
        return TryEnter(target, subscribes) ?? throw new WatchLimitException(
            $"A process follows at most {_watchesMax} registers (WatchesMax) and {PrefixesMax} prefixes. Watch fewer.");
    }

    private Follower? TryEnter(WatchTarget target, bool subscribes)
    {
        lock (_gate)
        {
            if (_followers.TryGetValue(target, out var follower) && follower.TryEnter(subscribes))
            {
                return follower;
            }

            if (target.IsPrefix ? !TryMakeRoomForPrefix() : _followers.Count >= _watchesMax)
            {
                return null;
            }

            _followers[target] = follower = target.IsPrefix
                ? new PrefixFollower(this, target.Text)
                : new KeyFollower(this, new RegisterKey(target.Text));
            _prefixes = follower is PrefixFollower prefix ? [.. _prefixes, prefix] : _prefixes;
            follower.TryEnter(subscribes);
            _ = Process.Start(() => RunAsync(follower));
            return follower;
        }
    }

    /// <summary>Watches that have ended must not use up the limit while their followers linger.</summary>
    private bool TryMakeRoomForPrefix()
    {
        if (_prefixes.Length >= PrefixesMax
            && _prefixes.MinBy(static prefix => prefix.UnusedSince) is { } oldest && oldest.TryEndUnused())
        {
            Remove(oldest);
        }

        return _prefixes.Length < PrefixesMax;
    }

    private async Task RunAsync(Follower follower)
    {
        await follower.RunAsync();
        Remove(follower);
    }

    private void Remove(Follower follower)
    {
        lock (_gate)
        {
            _prefixes = follower is PrefixFollower ? Array.FindAll(_prefixes, other => other != follower) : _prefixes;
            if (Find(follower.Target) == follower)
            {
                _followers.Remove(follower.Target);
            }
        }
    }

    /// <summary>The room of one watch.</summary>
    internal readonly struct Reservation(WatchHub hub) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref hub._watches);
    }
}
