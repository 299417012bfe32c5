using CasPaxos.Simulation;
using CasPaxos.Simulation.Coordinating;

namespace CasPaxos.Queries.Tests.Simulated;

/// <summary>
/// One seed: two followers share a target, and pause, die and change versions while the cluster changes.
/// </summary>
internal sealed class FollowerRun
{
    private const int Steps = 150;

    private readonly SimulatedProcess _director;
    private readonly FollowerProcess?[] _followers = new FollowerProcess?[2];
    private readonly HashSet<int> _logged = [];
    private int _version = 1;

    private FollowerRun(long seed)
    {
        (Random, _director) = (new(seed), new(Events, rate: 1));
        Databases = Random.Pick([0, 0, 0, 0, 1, 9]);
        Silence = Random.Pick([0.02, 0.1, 0.25]);
        Cluster = new(Random, teams: Databases > 0 ? 1 : Random.Between(1, 2));
        Target = new(Cluster);
    }

    public EventQueue Events { get; } = new();

    public SimulationRandom Random { get; }

    public ModelCluster Cluster { get; private set; }

    public ModelTarget Target { get; }

    /// <summary>The slots below this number are databases, whose change logs are off at first.</summary>
    public int Databases { get; }

    /// <summary>The share of requests that get no answer.</summary>
    public double Silence { get; private set; }

    /// <summary>A slot that no follower reaches.</summary>
    public int? Down { get; private set; }

    public int Barriers { get; set; }

    public int SealedReads { get; set; }

    public string? Crash { get; set; }

    public static (string? Violation, int Barriers, int SealedReads, long Epoch) Run(long seed)
    {
        var run = new FollowerRun(seed);
        var violation = run._director.Play(run.PlayAsync, () => run.Target.Violation ?? run.Crash);
        return (violation, run.Barriers, run.SealedReads, run.Cluster.Configuration.Epoch);
    }

    public bool HasJournal(int slot) => slot >= Databases || _logged.Contains(slot);

    private async Task<string?> PlayAsync()
    {
        await DisturbAsync();
        if (Random.Chance(0.15))
        {
            Cluster = new(Random, teams: 1);
            RestartAll();
            await WaitAsync(seconds: 3);
            Target.DeleteHead(Cluster);
        }

        // A later write would hide a missed one. So each seed ends with passes and late accepts alone.
        (Silence, Down, _followers[1]!.Threads.IsDead) = (0, null, true);
        Restart(0, _version);
        var isLive = await WaitForBarriersAsync();
        while (Cluster.Deliver())
        {
        }

        Down = Random.Next(3);
        await WaitAsync(seconds: 3);
        Down = null;
        isLive = isLive && await WaitForBarriersAsync();
        ChangeBetweenPasses();
        return !isLive || !await WaitForBarriersAsync() ? "stuck: a barrier without faults has not ended"
            : Target.Head!.FailedKeys > 0 ? "failed: a key was not tried again"
            : null;
    }

    private async Task DisturbAsync()
    {
        (int Weight, Action Act)[] usual =
        [
            (12, Cluster.Write), (8, () => Cluster.Deliver()), (5, Cluster.Collect), (2, Cluster.CutJournal),
            (Databases > 1 ? 2 : 0, SwitchLog), (1, Cluster.Reconfigure), (1, () => Down = Random.Next(8)),
            (1, () => Random.Pick(_followers)!.Threads.Pause(Random.NextInt64(40_000_000), stopsClock: false)),
            (1, () => Restart(Random.Next(2), Random.Chance(0.1) ? ++_version : _version)),
        ];
        Action[] acts = [.. usual.SelectMany(one => Enumerable.Repeat(one.Act, one.Weight * Random.Pick([1, 3, 9])))];
        var pause = Random.Pick([0.1, 0.4]);
        RestartAll();
        for (var step = 0; step < Steps; step++)
        {
            Random.Pick(acts)();
            await WaitAsync(pause * Random.NextDouble());
        }
    }

    /// <summary>A log that returns may still have its entries, if only the right to read it was missing.</summary>
    private void SwitchLog()
    {
        var slot = Random.Pick<int>([.. Cluster.Configuration.All]);
        if (!_logged.Remove(slot))
        {
            _logged.Add(slot);
        }
    }

    /// <summary>Single steps seldom fit a deletion, its erasing and a hand-over between two passes.</summary>
    private void ChangeBetweenPasses()
    {
        for (var write = 0; write < ModelCluster.Keys.Length; write++)
        {
            Cluster.Write();
        }

        Cluster.Collect();
        Cluster.Reconfigure();
        Cluster.Reconfigure();
    }

    private async Task<bool> WaitForBarriersAsync()
    {
        var wanted = Barriers + 2;
        for (var second = 0; second < 90 && (Barriers < wanted || Target.Head!.FailedKeys > 0); second++)
        {
            await WaitAsync(seconds: 1);
        }

        return Barriers >= wanted;
    }

    private Task WaitAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), _director.Clock);

    private void RestartAll()
    {
        Restart(0, _version);
        Restart(1, _version);
    }

    private void Restart(int index, int version)
    {
        _followers[index]?.Threads.IsDead = true;
        _followers[index] = new(this, version);
    }
}
