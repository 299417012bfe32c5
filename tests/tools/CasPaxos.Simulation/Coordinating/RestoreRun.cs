using CasPaxos.Locks;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation.Coordinating;

/// <summary>
/// The restores of one seed (rule 30). A cluster gives out tokens, and is backed up. Then any of the backups so far is
/// restored into a new or a used cluster, and so on. No token may repeat or fall.
/// </summary>
internal sealed class RestoreRun
{
    private const long Millisecond = TimeSpan.TicksPerMillisecond;
    private const int Restores = 5;

    private static readonly DateTimeOffset Start = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly RegisterKey[] Locks = [new($"{LockQueue.KeyPrefix}a"), new($"{LockQueue.KeyPrefix}b")];

    private readonly EventQueue _events = new();
    private readonly SimulationRandom _random;
    private readonly List<RestoredCluster> _clusters = [];
    private readonly List<(long VersionMax, DateTimeOffset Began)> _backups = [];
    private readonly List<(RestoredCluster Cluster, RegisterKey Lock, long Number)> _tokens = [];
    private RestoredCluster? _serving; // Null during a restore.
    private string? _violation;

    private RestoreRun(long seed) => _random = new SimulationRandom(seed);

    private DateTimeOffset Now => Start.AddTicks(_events.Now);

    public static string? FindViolation(long seed)
    {
        var run = new RestoreRun(seed);
        var cluster = run.NewCluster();

        // The first cluster is new, or an earlier release has restored it, or a clock that was years ahead.
        cluster.RaiseFloor(run._random.Pick([0, 0, 35_000_000_000_000, 700_000_000_000_000]));
        for (var i = 0; i < Restores; i++)
        {
            run.Serve(cluster);
            cluster = run.Restore();
        }

        run.Serve(cluster);
        return run._violation;
    }

    private RestoredCluster NewCluster()
    {
        _clusters.Add(new RestoredCluster(_events, _random, () => Ballot.CounterAt(Now)));
        return _clusters[^1];
    }

    /// <summary>Makes a backup at some time, and goes on after it. In the end, all processes have stopped.</summary>
    private void Serve(RestoredCluster cluster)
    {
        _serving = cluster;
        Use(cluster);
        _events.After(_random.NextInt64(1, 100) * Millisecond, () => _backups.Add((cluster.VersionMax, Now)));
        RunToEnd();
        _serving = null;
    }

    private RestoredCluster Restore()
    {
        while (true)
        {
            var target = _random.Chance(0.5) ? _clusters[_random.Next(_clusters.Count)] : NewCluster();
            var (version, began) = _backups[_random.Next(_backups.Count)];
            var clock = _random.Chance(0.2) ? began.AddMilliseconds(-_random.NextDelay(1, 1_000_000_000)) : Now;
            Use(target); // An import runs while its target is in use.
            var isComplete = false;
            _events.After(_random.NextInt64(1, 100) * Millisecond, () =>
            {
                if (VersionClock.FindFloor(version, began, clock < began ? clock : Now) is { } floor)
                {
                    isComplete = TryRaise(target, floor);
                }
            });
            RunToEnd();
            if (isComplete)
            {
                return target;
            }
        }
    }

    /// <returns>False if the restore is interrupted. A later one may continue in its cluster.</returns>
    private bool TryRaise(RestoredCluster target, long floor)
    {
        target.RaiseFloor(floor);
        var (rows, isInterrupted) = (target.List(), _random.Chance(0.2));
        Array.ForEach(rows[..(isInterrupted ? rows.Length / 2 : rows.Length)], target.Raise);
        return !isInterrupted;
    }

    private void Use(RestoredCluster cluster)
    {
        for (var i = 0; i < 8; i++)
        {
            var key = _random.Pick<RegisterKey>(Locks);
            _events.After(
                _random.NextInt64(150 * Millisecond),
                _random.Chance(0.15) ? () => cluster.Erase(key) : () => Acquire(cluster, key));
        }
    }

    /// <summary>Tries a lock once. Afterwards it mostly frees the lock, whoever holds it.</summary>
    private void Acquire(RestoredCluster cluster, RegisterKey key)
    {
        var entry = new LockEntry(_random.NextGuid(), "session", "owner", HoldersMax: 1);
        var isServing = cluster == _serving;
        var least = _tokens.Where(one => one.Lock == key && (isServing || one.Cluster == cluster))
            .Select(static one => one.Number).DefaultIfEmpty().Max();
        cluster.Execute(key, LockQueue.Join(entry, waits: false), outcome =>
        {
            var entries = LockQueue.Read(
                (outcome as Outcome.Applied)?.Current ?? (outcome as Outcome.Refused)?.Current ?? Snapshot.Absent);
            if (entries.FirstOrDefault(one => one.Id == entry.Id)?.GrantedAt is { } number)
            {
                _violation ??= number <= least ? "a token has repeated or fallen after a restore" : null;
                _tokens.Add((cluster, key, number));
            }

            if (entries.Count > 0 && _random.Chance(0.9))
            {
                cluster.Execute(key, LockQueue.Leave(entries.Select(static one => one.Id)), static _ => { });
            }
        });
    }

    private void RunToEnd()
    {
        while (_events.RunNext())
        {
        }
    }
}
