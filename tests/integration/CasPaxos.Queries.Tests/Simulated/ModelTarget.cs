using CasPaxos.Following;
using CasPaxos.Registers.Following;

namespace CasPaxos.Queries.Tests.Simulated;

/// <summary>The tables that all followers share, and the judge of what they show.</summary>
internal sealed class ModelTarget(ModelCluster cluster)
{
    private readonly Dictionary<RegisterKey, (long? Value, int Version)> _rows = [];
    private readonly Dictionary<RegisterKey, long> _shown = [];
    private ModelCluster _cluster = cluster;

    public TargetHead? Head { get; private set; }

    public SortedDictionary<RegisterKey, LedgerEntry> Ledger { get; } = [];

    public string? Violation { get; private set; }

    public static bool Covers(RegisterKey key) => key.Text[0] != 'b';

    /// <summary>Does what an operator does after a restore.</summary>
    public void DeleteHead(ModelCluster restored)
    {
        (Head, _cluster) = (null, restored);
        _shown.Clear();
    }

    public long? TryCommit(long? stamp, TargetHead head, IEnumerable<KeyChange> changes, Func<bool> fails)
    {
        if (stamp != Head?.Stamp)
        {
            return null;
        }

        Require(head.Definition.Cluster == _cluster.Configuration.ClusterId, "foreign: another cluster has written");
        Require(!(head.Definition.Version < Head?.Definition.Version), "older: a lower version has written");
        foreach (var (key, current, _) in changes)
        {
            _rows[key] = (ModelCluster.ValueOf(current!.Value), head.Definition.Version);
            Ledger.Remove(key);
            Check(key, owed: 0);
            if (current.Value.Exists)
            {
                Ledger[key] = new(current.Value.ETag, head.Build) { Failure = fails() ? "failed" : null };
            }
        }

        Head = head with { FailedKeys = Ledger.Values.Count(static entry => entry.Failure is not null) };
        return Head.FailedKeys;
    }

    /// <summary>A write counts as acknowledged as soon as it is chosen.</summary>
    public static Dictionary<RegisterKey, long> ListAcknowledged(ModelCluster cluster) =>
        ModelCluster.Keys.Where(Covers).ToDictionary(static key => key, key => cluster.Chosen[key].Keys[^1]);

    public void CheckBarrier(Dictionary<RegisterKey, long> owed, int version)
    {
        foreach (var (key, ballot) in owed)
        {
            Check(key, ballot);
            Require(!Ledger.ContainsKey(key) || _rows[key].Version >= version, $"older: {key} was not mapped again");
        }
    }

    /// <summary>Absence recurs, so a row is placed at the earliest chosen ballot that explains it.</summary>
    private void Check(RegisterKey key, long owed)
    {
        var value = _rows.GetValueOrDefault(key).Value;
        var ballots = _cluster.Chosen[key].Where(one => one.Value == value).Select(static one => one.Key).ToList();
        (string, long)[] limits = [("unchosen", 0), ("backwards", _shown.GetValueOrDefault(key)), ("barrier", owed)];
        foreach (var (broken, least) in limits)
        {
            ballots.RemoveAll(ballot => ballot < least);
            Require(ballots.Count > 0, $"{broken}: {key} shows '{value}', which was not chosen from ballot {least} on");
        }

        _shown[key] = ballots.FirstOrDefault();
    }

    private void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            Violation ??= otherwise;
        }
    }
}
