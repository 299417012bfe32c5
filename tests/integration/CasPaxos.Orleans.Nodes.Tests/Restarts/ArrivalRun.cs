using CasPaxos.Restarts;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>
/// One start of a node, second by second, among silos that join, die, lose answers and have cached its former address.
/// </summary>
internal sealed class ArrivalRun
{
    private const int Never = int.MaxValue;
    private const int CachedMax = 60;
    private const int Seconds = 900;

    private readonly SimulationRandom _random;
    private readonly Peer[] _peers;
    private readonly bool _isOwnNameWrong;
    private readonly int _copySeconds;
    private readonly int _copyFailsAt;
    private readonly bool _compares;

    private ArrivalRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _isOwnNameWrong = _random.Chance(0.1);
        _peers = new Peer[_random.Between(_isOwnNameWrong ? 2 : 0, 8)];
        for (var i = 0; i < _peers.Length; i++)
        {
            _peers[i] = _isOwnNameWrong ? new Peer(0, Never, Never, false) : DrawPeer(mayMiss: i == 0);
        }

        _copySeconds = _random.Chance(0.5) ? 0 : _random.Between(1, 400);
        _copyFailsAt = _random.Chance(0.2) ? _random.Between(2, 200) : Never;
        _compares = _random.Chance(0.5);
    }

    public static (string? Violation, int ReadyAt) Run(long seed) => new ArrivalRun(seed).Run();

    private Peer DrawPeer(bool mayMiss)
    {
        var joins = _random.Chance(0.7) ? 0 : _random.Between(1, 40);
        var resolves = _random.Chance(0.5) ? 0 : _random.Between(1, CachedMax);
        return _random.Between(0, 9) switch
        {
            0 => new Peer(0, _random.Between(1, 60), resolves, IsSilent: true), // Dead, but not evicted yet.
            1 => new Peer(joins, Never, resolves, IsSilent: true),
            2 or 3 when mayMiss => new Peer(joins, Never, Never, IsSilent: false),
            _ => new Peer(joins, Never, resolves, IsSilent: false),
        };
    }

    private (string? Violation, int ReadyAt) Run()
    {
        var (arrival, readyAt) = (new Arrival<int>(), -1);
        for (var now = 0; now < Seconds; now++)
        {
            var live = Enumerable.Range(0, _peers.Length).Where(i => _peers[i].IsLiveAt(now)).ToList();
            foreach (var i in live.Where(i => arrival.ContactWith(i) != Contact.Made))
            {
                arrival.Hear(i, _peers[i].IsSilent || _random.Chance(0.2) ? Contact.Unknown
                    : now >= _peers[i].Resolves ? Contact.Made
                    : Contact.Missed);
            }

            var isReady = arrival.Look(TimeSpan.FromSeconds(now), live, CopyAt(now)) == ArrivalStep.Done;
            if (readyAt >= 0 && !isReady)
            {
                return ($"The node has taken its readiness back after {now} s.", readyAt);
            }

            if (isReady && readyAt < 0 && FindHaste(readyAt = now) is { } haste)
            {
                return (haste, readyAt);
            }
        }

        var isAllWell = Array.TrueForAll(
            _peers, static peer => peer.Evicted != Never || (peer.Resolves != Never && !peer.IsSilent));
        var due = isAllWell && _copySeconds <= _copyFailsAt ? Math.Max(CachedMax + 20, _copySeconds) : Seconds;
        return (_isOwnNameWrong || (readyAt >= 0 && readyAt <= due) ? null : $"The node is not ready after {due} s.",
            readyAt);
    }

    private string? FindHaste(int now) =>
        _isOwnNameWrong ? "The node is ready although nobody can reach it."
        : Array.Exists(_peers, peer => peer.IsLiveAt(now) && !peer.IsSilent && peer.Resolves is > 0 and not Never
            && peer.Resolves > now) ? $"The node is ready after {now} s, before a healthy peer reaches it."
        : _copySeconds <= _copyFailsAt && now < _copySeconds ? $"The node is ready after {now} s, while it copies."
        : null;

    /// <summary>A copy that fails begins again, and fails at the same place.</summary>
    private CopyState CopyAt(int now)
    {
        var done = _copySeconds <= _copyFailsAt ? now : now % _copyFailsAt;
        return done >= _copySeconds ? new CopyState(IsWhole: true, Lacking: 0)
            : _compares ? new CopyState(IsWhole: false, Lacking: 0, Compared: done * 1000L)
            : new CopyState(IsWhole: false, Lacking: (_copySeconds - done) * 1000L);
    }

    private sealed record Peer(int Joins, int Evicted, int Resolves, bool IsSilent)
    {
        public bool IsLiveAt(int now) => now >= Joins && now < Evicted;
    }
}
