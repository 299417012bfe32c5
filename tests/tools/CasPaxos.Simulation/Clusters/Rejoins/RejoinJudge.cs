namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Watches the stores that may vote. None of their prepare quorums may lack a chosen record, none may hold what was
/// erased, and no incarnation may serve twice. A rejoined store must have the highest record from before its fence. The
/// checker would see these faults only after further coincidences.
/// </summary>
internal sealed class RejoinJudge
{
    private readonly Dictionary<(RegisterKey Key, Ballot Ballot), SlotSet> _votes = [];
    private readonly Dictionary<RegisterKey, Ballot> _chosen = [];
    private readonly Dictionary<RegisterKey, Ballot> _erased = [];
    private readonly Dictionary<(RegisterKey Key, Ballot Ballot), long> _epochs = [];
    private readonly Dictionary<Guid, long> _fences = [];
    private readonly List<ModelServer> _servers = [];
    private readonly Cluster _cluster;

    public RejoinJudge(Cluster cluster)
    {
        _cluster = cluster;
        foreach (var (slot, server) in cluster.Servers.Index())
        {
            Watch(server, slot);
        }
    }

    /// <summary>The slots whose addresses lead to a store that votes, or will after its admission.</summary>
    public SlotSet Voting => SlotSet.Of(_cluster.Newest.All.ToList().Where(slot =>
        _cluster.Servers[slot] is { Disk: { PutBack: null, Identity: { } own } disk } server
        && own.Incarnation == _cluster.Newest.Incarnations[slot]
        && (server.Serves || (!disk.IsOld && own.Displaced is null && !server.IsUnproved))));

    public void Watch(ModelServer server, int slot)
    {
        _servers.Add(server);
        server.RowChanged += key => Count(server, slot, key);
    }

    public void Judge()
    {
        var voting = Voting.ToList();
        JudgeRejoined(voting.ConvertAll(slot => _cluster.Servers[slot]));
        foreach (var (key, chosen) in _chosen)
        {
            var erased = _erased.GetValueOrDefault(key);
            if (chosen > erased && _cluster.Newest.IsPrepareQuorum(
                SlotSet.Of(voting.Where(slot => AcceptedOf(_cluster.Servers[slot].Disk, key) < chosen))))
            {
                _cluster.World.Violate($"a prepare quorum lacks the chosen {chosen} of {key}", key.Text);
            }

            foreach (var server in voting.Select(slot => _cluster.Servers[slot]))
            {
                var accepted = AcceptedOf(server.Disk, key);
                if ((accepted.IsZero ? server.Disk.Floors.Ballot : accepted) < erased)
                {
                    _cluster.World.Violate($"{server.Name} votes, and has missed the erasure of {key}", key.Text);
                }
            }
        }

        foreach (var old in _cluster.Servers.Where(static one => one.HidesHistory && one.Serves && one.Disk.IsOld))
        {
            _cluster.World.Violate($"{old.Name} has lost commits, and serves without a rejoin");
        }

        if (_servers.Where(static one => one is { Serves: true, Disk.PutBack: null })
                .CountBy(static one => one.Disk.Identity!.Incarnation).Any(static one => one.Value > 1))
        {
            _cluster.World.Violate("two servers serve with one incarnation");
        }
    }

    private static Ballot AcceptedOf(StoreDisk disk, RegisterKey key) =>
        disk.Rows.GetValueOrDefault(key)?.Accepted ?? Ballot.Zero;

    private void JudgeRejoined(List<ModelServer> voting)
    {
        foreach (var incarnation in _cluster.Newest.Incarnations)
        {
            _fences.TryAdd(incarnation, _cluster.Newest.Epoch);
        }

        var reconciled = voting.Where(static one => !one.Disk.HasKeptRows);
        foreach (var server in reconciled.Where(one => _fences[one.Disk.Identity!.Incarnation] > 1))
        {
            foreach (var (key, row) in voting.SelectMany(static other => other.Disk.Rows))
            {
                if (row.Accepted > Ballot.Max(AcceptedOf(server.Disk, key), _erased.GetValueOrDefault(key))
                    && _epochs[(key, row.Accepted)] < _fences[server.Disk.Identity!.Incarnation])
                {
                    _cluster.World.Violate($"{server.Name} lacks a record of {key} from before its fence", key.Text);
                }
            }
        }
    }

    private void Count(ModelServer server, int slot, RegisterKey key)
    {
        var accepted = AcceptedOf(server.Disk, key);
        _epochs.TryAdd((key, accepted), server.Disk.Epoch);
        if (accepted.IsZero)
        {
            _erased[key] = Ballot.Max(_erased.GetValueOrDefault(key), AcceptedOf(server.History[^2].Disk, key));
        }
        else if (_cluster.Newest.IsAcceptQuorum(
            _votes[(key, accepted)] = _votes.GetValueOrDefault((key, accepted)).With(slot)))
        {
            _chosen[key] = Ballot.Max(_chosen.GetValueOrDefault(key), accepted);
        }
    }
}
