using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Copies;

/// <summary>
/// Keeps the store of a node whole: it follows the journals of the other nodes, and knows as of when the store holds
/// every chosen record (rule 45). Safe for concurrent use.
/// </summary>
internal sealed class CatchUp : IAsyncDisposable
{
    /// <summary>The pause between two looks until the store has been whole once. Restarts wait for this.</summary>
    private static readonly TimeSpan FirstInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Well before the store would report that it is behind.</summary>
    private static readonly TimeSpan OverdueAfter = TimeSpan.FromSeconds(5);

#pragma warning disable CA2213 // It has no timer, and a second disposal still uses it.
    private readonly CancellationTokenSource _end = new();
#pragma warning restore CA2213
    private readonly Lock _gate = new();
    private readonly Dictionary<Guid, (PeerFollower Follower, Task Pass)> _peers = [];
    private readonly Func<Configuration, IReadOnlyList<OpenedSlot?>> _open;
    private readonly RegisterClient _registers;
    private readonly RowCopier _copier;
    private readonly ComparisonTurn _turn;
    private readonly TimeSpan _interval;
    private Task _running = Task.CompletedTask;
    private (Configuration Configuration, int Slot, long At)? _look;
    private IFollowingStore? _store;
    private long? _wholeAt;
    private volatile string? _problem;

    /// <param name="configuration">The newest configuration that this process knows.</param>
    /// <param name="open">Returns the stores of a configuration, by slot. One may be that of this process.</param>
    /// <param name="interval">The time between two looks at a peer's journal.</param>
    /// <param name="host">The host of the node; null for none.</param>
    public CatchUp(
        Configuration configuration,
        Func<Configuration, IReadOnlyList<OpenedSlot?>> open,
        TimeSpan interval,
        HostEnvironment? host = null)
    {
        (_open, _interval) = (open, interval);

        // It asks the stores themselves, so it needs no running silo, and never waits behind the writes of grains.
        _registers = new RegisterClient(
            configuration,
            stripes: 1,
            (members, _) => [.. open(members).Select(slot => slot?.Acceptor)],
            static _ => 0,
            options: new() { HostEnvironment = host ?? HostEnvironment.Default });
        (_copier, _turn) = (new RowCopier(_registers), new ComparisonTurn(Time));
    }

    /// <summary>Gets the slot of a peer and the number of rows, after each pass that has copied some.</summary>
    public Action<int, long>? Copied { get; init; }

    /// <summary>Why the latest pass has failed; null if it has not. It may name hosts and files.</summary>
    public string? Problem => _problem;

    private TimeProvider Time => _registers.Time;

    public void Start() => _running = Detached.Run(RunAsync);

    /// <summary>Returns what is known now; null if too few members have a journal to know anything.</summary>
    public CopyProgress? Measure()
    {
        lock (_gate)
        {
            if (_look is not var (configuration, own, at))
            {
                return new CopyProgress(_interval);
            }

            var states = _peers
                .Select(peer => (Slot: configuration.FindSlot(peer.Key)!.Value, peer.Value.Follower.State)).ToList();
            var able = states.Aggregate(default(SlotSet).With(own), static (slots, peer) => slots.With(peer.Slot));
            if (!Wholeness.IsProvenBy(configuration, able))
            {
                return null;
            }

            var passes = states.Where(peer => peer.State.Passed?.Epoch == configuration.Epoch)
                .Select(static peer => (peer.Slot, peer.State.Passed!.Value.Began));
            var asOf = Follows(configuration, own) ? Wholeness.AsOf(configuration, own, at, passes) : null;
            _wholeAt = asOf > _wholeAt || _wholeAt is null ? asOf : _wholeAt;
            var answering = states.Select(static peer => peer.State).Where(static state => state.Answers).ToList();
            return new CopyProgress(_interval)
            {
                WholeAge = _wholeAt is { } whole ? Time.GetElapsedTime(whole) : null,
                Lacking = answering.Max(static state => (long?)state.Lacking),
                Compared = answering.Max(static state => state.Compared),
            };
        }
    }

    /// <summary>Ends the passes, and stores the positions, so that the next start compares little.</summary>
    public async ValueTask DisposeAsync()
    {
        await Surroundings.CancelAsync(_end);
        await _running;
        foreach (var (follower, pass) in _peers.Values)
        {
            await pass;
            await TryAsync(() => follower.StorePositionAsync(_store!, CancellationToken.None));
        }
    }

    private static bool IsOwn(OpenedSlot? slot) => slot?.Acceptor is IJournalSource { Journal: IFollowingStore };

    private static IJournaledStore JournalOf(OpenedSlot slot) => ((IJournalSource)slot.Acceptor).Journal;

    /// <summary>A store that joins does not, because the change of the members fills it.</summary>
    private static bool Follows(Configuration configuration, int own) => configuration.Halves[0].Slots.Contains(own);

    private async Task RunAsync()
    {
        while (!_end.IsCancellationRequested)
        {
            await TryAsync(LookAsync);
            var pause = Measure() is { WholeAge: null } && FirstInterval < _interval ? FirstInterval : _interval;
            await Task.Delay(pause, Time, _end.Token).ConfigureAwait(Surroundings.AnyOutcome);
        }
    }

    /// <summary>Begins a pass for each peer that has none. So a silent peer delays no other.</summary>
    private async Task LookAsync()
    {
        var began = Time.GetTimestamp();

        // The own slot is looked up each time. The store may still have to join, or may have got another address.
        await (_open(_registers.Configuration).FirstOrDefault(IsOwn) is { } known
            ? ExchangeAsync(known)
            : _registers.Configurations.ExchangeAsync(_end.Token));
        var configuration = _registers.Configuration;
        var slots = _open(configuration).ToList();
        if (slots.FindIndex(IsOwn) is not (>= 0 and var own))
        {
            return;
        }

        configuration = configuration.TeamOf(own);
        var store = _store = (IFollowingStore)JournalOf(slots[own]!);
        var peers = slots.Index()
            .Where(slot => slot.Index != own && configuration.All.Contains(slot.Index))
            .Where(static slot => slot.Item?.Acceptor is IJournalSource)
            .Select(static slot => (Slot: slot.Item!, Source: new CopySource(slot.Index, JournalOf(slot.Item!))))
            .ToList();
        lock (_gate)
        {
            _look = (configuration, own, began);
            foreach (var left in _peers.Keys.Except(peers.Select(static peer => peer.Slot.Incarnation)).ToList())
            {
                _peers.Remove(left); // Its pass fails, because the epoch has changed.
            }

            var ignoresJoining = configuration.IsJoint && AreOldPeersEnough(configuration, own);
            foreach (var (peer, source) in peers)
            {
                var (follower, pass) = _peers.TryGetValue(peer.Incarnation, out var before)
                    ? before
                    : (new PeerFollower(peer.Incarnation, _copier, _turn, Time), Task.CompletedTask);
                if (pass.IsCompleted && ignoresJoining && !Follows(configuration, source.Slot))
                {
                    _peers.Remove(peer.Incarnation);
                    continue;
                }

                if (pass.IsCompleted && Follows(configuration, own))
                {
                    var route = new CopyRoute(configuration, store, source, () => FindAnswering(peers, source))
                    {
                        IsWhole = () => Measure()?.WholeAge < _interval + OverdueAfter,
                    };
                    pass = Detached.Run(() => PassAsync(follower, route, peer, began));
                }

                _peers[peer.Incarnation] = (follower, pass);
            }
        }
    }

    /// <summary>
    /// The journal of a store that joins names every row that it gets. To look them all up would slow the copy down, so
    /// that journal is read only if the other peers cannot show this store to be whole.
    /// </summary>
    private bool AreOldPeersEnough(Configuration configuration, int own)
    {
        var passed = configuration.Halves[0].Slots.ToList().Where(slot =>
            _peers.GetValueOrDefault(configuration.Incarnations[slot]).Follower?.State.Passed is { } pass
            && Time.GetElapsedTime(pass.Began) < _interval + OverdueAfter);
        return Wholeness.IsProvenBy(configuration, SlotSet.Of(passed).With(own));
    }

    private List<CopySource> FindAnswering(List<(OpenedSlot Slot, CopySource Source)> peers, CopySource except)
    {
        lock (_gate)
        {
            return
            [
                .. peers.Where(peer => peer.Source != except
                        && _peers.GetValueOrDefault(peer.Slot.Incarnation).Follower?.State.Answers == true)
                    .Select(static peer => peer.Source),
            ];
        }
    }

    private async Task PassAsync(PeerFollower follower, CopyRoute route, OpenedSlot peer, long began)
    {
        var copied = 0L;
        route = route with { Copied = rows => copied += rows };
        if (await TryAsync(() => follower.PassAsync(route, peer.Acceptor, began, _end.Token)))
        {
            _problem = null;
        }
        else
        {
            await TryAsync(() => ExchangeAsync(peer)); // One of the two may have missed an epoch.
        }

        if (copied > 0)
        {
            Copied?.Invoke(route.Peer.Slot, copied);
        }
    }

    private async Task ExchangeAsync(OpenedSlot slot)
    {
        if (await slot.Acceptor.ConfigureAsync(_registers.Configuration, _end.Token) is { } theirs)
        {
            _registers.Configurations.Use(theirs);
        }
    }

    private async Task<bool> TryAsync(Func<Task> work)
    {
        try
        {
            await work();
            return true;
        }
#pragma warning disable CA1031 // Whatever has failed, the next look must run. The node reports the reason.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _problem = failure.Message;
            return false;
        }
    }
}
