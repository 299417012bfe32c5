using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Copies;

/// <summary>
/// One seed of rule P12. A cluster grows and writes, and then a whole team starts from snapshots of its machines, which
/// no store can tell from the original. The shipped code chooses the witnesses, and decides who serves.
/// </summary>
internal sealed class TeamCopyRun
{
    private const int Steps = 16;
    private const int TeamsMax = 4;

    private readonly SimulationRandom _random;
    private readonly List<Node> _nodes = [];
    private readonly List<Configuration> _epochs = [];
    private readonly List<Dictionary<int, Disk>> _snapshots = [];
    private int _served;
    private int _refused;

    private TeamCopyRun(long seed)
    {
        _random = new SimulationRandom(seed);
        Adopt(new Configuration(_random.NextGuid(), 1, NewTeam(), 2, 2));
    }

    private Configuration Newest => _epochs[^1];

    public static (string? Violation, int Served, int Refused) Run(long seed)
    {
        var run = new TeamCopyRun(seed);
        run.Live();
        return (run.PutBack(), run._served, run._refused);
    }

    private List<Member> NewTeam() => [.. Enumerable.Range(0, Team.Size).Select(_ => new Member(_random.NextGuid()))];

    private void Adopt(Configuration next)
    {
        _epochs.Add(next);
        _nodes.AddRange(next.Incarnations.Skip(_nodes.Count).Select(id => new Node(id, new Disk(next, [], []))));
        _nodes.ForEach(node => node.Disk = node.Disk with { Configuration = next });
    }

    private void Live()
    {
        for (var step = 0; step < Steps || _snapshots.Count == 0 || Newest.Map is null; step++)
        {
            var slots = _random.Pick(Newest.Teams.AsSpan()).All.ToList();
            switch (_random.Next(8))
            {
                case 0 when Newest.Teams.Length < TeamsMax:
                    Adopt(Newest.AddTeams([NewTeam()]));
                    _nodes.ForEach(static node => node.Witnessed = 0); // A new witness hears only the next mark.
                    break;
                case 1:
                    _snapshots.Add(slots.ToDictionary(static slot => slot, slot => _nodes[slot].Disk));
                    break;
                default:
                    Fail(share: _random.Pick([0, 0, 0.3]));
                    slots.Select(slot => _nodes[slot]).Where(static node => node.IsUp).ToList().ForEach(Write);
                    break;
            }
        }
    }

    private void Fail(double share) => _nodes.ForEach(node => node.IsUp = !_random.Chance(share));

    private void Write(Node node)
    {
        var mark = node.Raise();
        foreach (var witness in ServersOf(Newest).FindWitnesses(node.Id).Values.Cast<Node>().Where(one => one.IsUp))
        {
            witness.Disk = witness.Disk with { Heard = [.. witness.Disk.Heard, (node.Id, mark)] };
        }

        if (_nodes.TrueForAll(static one => one.IsUp))
        {
            node.Witnessed = mark.Mark;
        }
    }

    private string? PutBack()
    {
        var snapshot = _snapshots[_random.Next(_snapshots.Count)];
        var team = snapshot.Keys.Select(slot => _nodes[slot]).ToList();
        foreach (var (slot, disk) in snapshot)
        {
            _nodes[slot].Disk = disk;
        }

        foreach (var node in team)
        {
            Fail(share: _random.Pick([0, 0.3, 0.6]));
            if (!Admit(node))
            {
                _refused++;
                continue;
            }

            _served++;
            if (node.Mark < node.Witnessed && _nodes.Except(team).All(static other => other.IsUp))
            {
                return "a team has gone back and serves, although all other teams have answered";
            }

            if (!team.Exists(other => other != node && other.IsUp))
            {
                return "a store serves although nobody of its own team has confirmed it";
            }
        }

        return snapshot.TryGetValue(0, out var home) && _served >= 2 ? Change(home.Configuration) : null;
    }

    /// <summary>Home serves again. A process that has been running all the time wants to form a team.</summary>
    private string? Change(Configuration recorded)
    {
        if (RecordedEpoch.FindProblem(Newest, recorded) is not null)
        {
            return recorded.IsSameAs(Newest) ? "a change is refused although no epoch was lost" : null;
        }

        var next = recorded.AddTeams([NewTeam()]);
        return _epochs.Exists(one => one.Epoch == next.Epoch) ? $"epoch {next.Epoch} has two maps" : null;
    }

    private bool Admit(Node node)
    {
        // A store with a map of its own must also be safe before its process has learnt a configuration.
        var servers = ServersOf(node.Disk.Configuration.Map is not null && _random.Chance(0.3) ? null : Newest);
        using var marks = new SlotMarks(
            node.Id, () => servers.FindWitnesses(node.Id), static _ => Task.CompletedTask, Timeout.InfiniteTimeSpan)
        {
            IsOfAnotherTeam = other => servers.AreInDifferentTeams(node.Id, other),
        };
        return Task.Run(() => marks.AdmitAsync(node, node.Disk.Configuration)).GetAwaiter().GetResult() is null;
    }

    private SlotServers ServersOf(Configuration? known)
    {
        var servers = new SlotServers(sharingAllowed: true);
        _nodes.ForEach(node => servers.Add(node.Id, node));
        if (known is not null)
        {
            servers.Use(known);
        }

        return servers;
    }

    private sealed record Disk(
        Configuration Configuration, IReadOnlyList<OpeningMark> Marks, (Guid Of, OpeningMark Mark)[] Heard);

    /// <summary>It has one opening before the snapshot returns, and is admitted once afterwards.</summary>
    private sealed class Node(Guid id, Disk disk) : IMarkedStore, ISlotWitness
    {
        public Guid Id => id;

        public Disk Disk { get; set; } = disk;

        public bool IsUp { get; set; }

        public long Mark => Disk.Marks is [var only] ? only.Mark : 0;

        /// <summary>Its last mark at which all nodes of the present teams were up.</summary>
        public long Witnessed { get; set; }

        public OpeningMark Raise()
        {
            Disk = Disk with { Marks = [new OpeningMark(id, Mark + 1)] };
            return Disk.Marks[0];
        }

        public Task<IReadOnlyList<OpeningMark>> HearAsync(
            Guid other, OpeningMark? mark, CancellationToken cancellationToken) => IsUp
            ? Task.FromResult<IReadOnlyList<OpeningMark>>(
                [.. Disk.Heard.Where(one => one.Of == other).Select(static one => one.Mark)])
            : throw new AcceptorUnavailableException("It is down.", mayHaveTakenEffect: false);

        public Task<StoreOpening> ReadAsync() => Task.FromResult(new StoreOpening(Serves: false, null, Disk.Marks));

        public Task ServeAsync() => Task.CompletedTask;

        public Task EndServiceAsync(string reason) => Task.CompletedTask;

        public Task<OpeningMark> RaiseAsync() => Task.FromResult(Raise());
    }
}
