using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation.Growing;

/// <summary>A node on a machine of its own.</summary>
internal sealed record FleetNode(string Address, string Zone)
{
    /// <summary>It is up from this look on.</summary>
    public int UpFrom { get; set; }

    /// <summary>The look at which it has last gone down.</summary>
    public int DownFrom { get; set; }

    /// <summary>True if it has failed since the cluster was last at rest.</summary>
    public bool HasFailed { get; set; }

    /// <summary>If it is no member, it has an empty store from this look on.</summary>
    public int EmptyFrom { get; set; }
}

/// <summary>The nodes of a large cluster, and its configuration register. Time is counted in looks.</summary>
internal sealed class Fleet
{
    private const long PartitionBytes = 1 << 20;
    private const long DiskBytes = 8 * Partition.Count * PartitionBytes;

    private readonly Dictionary<string, FleetNode> _nodes = [];
    private readonly SimulationRandom _random;
    private int _started;

    /// <summary>Starts one team, which may be in one zone although there are more.</summary>
    public Fleet(SimulationRandom random)
    {
        (_random, Zones) = (random, random.Pick<int>([1, 2, 3, 3, 3, 3, 4, 5]));
        var zones = random.Chance(0.2) ? 1 : Zones;
        var home = Enumerable.Range(0, Team.Size).Select(i => Join(Start($"zone-{i % zones}", at: 0).Address));
        Record = new(new Configuration(random.NextGuid(), 1, home, 2, 2));
    }

    public int Zones { get; }

    public int Now { get; set; }

    public ConfigurationRecord Record { get; private set; }

    public Configuration Configuration => Record.Configuration;

    public IReadOnlyCollection<FleetNode> Nodes => _nodes.Values;

    /// <summary>The size of the largest value that the configuration register has had.</summary>
    public int DocumentBytes { get; private set; }

    public FleetNode this[int slot] => _nodes[Configuration.Members[slot].Address!];

    public FleetNode this[string address] => _nodes[address];

    public bool Serves(int slot) => this[slot].UpFrom <= Now;

    public SlotSet FindServing() => SlotSet.Of(Configuration.All.ToList().Where(Serves));

    /// <summary>Adds a node with an address as long as in Kubernetes.</summary>
    public FleetNode Start(string zone, int at)
    {
        var address = $"http://caspaxos-{_started++}.caspaxos.production.svc.cluster.local:7070";
        return _nodes[address] = new FleetNode(address, zone) { UpFrom = at };
    }

    public void Remove(string address) => _nodes.Remove(address);

    public Member Join(string address) => new(_random.NextGuid(), address);

    /// <exception cref="ArgumentException">The document is too large.</exception>
    public void Write(Configuration next, string what)
    {
        foreach (var left in Configuration.Members.Except(next.Members).Where(static member => member != default))
        {
            _nodes[left.Address!].EmptyFrom = Now + 2;
        }

        var change = next.IsJoint ? new ChangeProgress(_random.NextGuid(), HealingPlanner.Name) : null;
        Record = new ConfigurationRecord(next, change)
            .After(Record, new(next.Epoch, DateTimeOffset.UnixEpoch, HealingPlanner.Name, what));
        DocumentBytes = Math.Max(DocumentBytes, ConfigurationCodec.Encode(Record).Length);
    }

    /// <summary>Returns how many partitions each team has.</summary>
    public Dictionary<int, int> CountShares() =>
        Configuration.Map?.Holders.CountBy(static holder => holder.Team).ToDictionary()
            ?? new() { [0] = Partition.Count };

    public HealingView Look()
    {
        var (shares, members) = (CountShares(), new List<MemberReport>());
        foreach (var team in Configuration.Teams)
        {
            var bytes = shares.GetValueOrDefault(team.Holder.Team) * PartitionBytes;
            members.AddRange(team.All.ToList().Select(slot => !Serves(slot)
                ? new MemberReport(slot, IsNode: true, Serves: false)
                : new MemberReport(slot, IsNode: true, Serves: true)
                {
                    IsWell = true,
                    Zone = this[slot].Zone,
                    Machine = this[slot].Address,
                    Bytes = bytes,
                    FreeBytes = DiskBytes - bytes,
                }));
        }

        var empty = Nodes.Where(node => Math.Max(node.UpFrom, node.EmptyFrom) <= Now)
            .ExceptBy(Configuration.Members.Select(static member => member.Address), static node => node.Address)
            .Select(static node => new EmptyNode(node.Address, node.Zone, DiskBytes, IsSpare: true)
            {
                Machine = node.Address,
                MayFormTeam = true,
            });
        return new HealingView(Record, [.. members.OrderBy(static member => member.Slot)], [.. empty]);
    }
}
