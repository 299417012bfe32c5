using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation;

/// <summary>
/// Draws the changes of one controller in a cluster with teams. It is hostile: it sends partitions back and forth,
/// replaces live members, and asks for changes that the map must refuse.
/// </summary>
internal sealed class TeamChanges(World world)
{
    private const int TeamsMax = 3;

    private readonly SimulationRandom _random = world.Random;
    private readonly Queue<Cleaning> _cleaned = new();

    /// <summary>Few registers, so that each of them moves often, and is deleted and erased on its way.</summary>
    public static Scenario DrawScenario(long seed, SimulationRandom random)
    {
        var changing = ScenarioDrawing.Draw(seed: 2, random);
        var registers = new Usage[random.Between(3, 8)];
        Array.Fill(registers, random.Pick<Usage>([Usage.Flips, Usage.Flips, Usage.Lifecycle, Usage.Mixed]));
        return changing with
        {
            Slots = Team.Size * random.Between(1, TeamsMax),
            PrepareQuorum = 2,
            AcceptQuorum = 2,
            Registers = registers,
            EraseEvery = random.Pick<long>([0, 2, 2, 10]) * Scenario.Millisecond,
            ErasesAtOnce = true,
            ThinkMax = random.Pick<long>([10, 30]) * Scenario.Millisecond,
            ClaimsSoleWriter = seed % 5 == 2,
            Memory = MemoryPlan.Of(seed),
            Faults = changing.Faults with
            {
                ReconfigureEvery = random.Between(2, 8) * Scenario.Millisecond,
                AcceptDrop = random.Pick<double>([0, 0.05, 0.2]),
                ReplyDrop = random.Pick<double>([0, 0, 0.03]),
                Duplicate = random.Pick<double>([0, 0.05]),
                FailedWrite = random.Pick<double>([0, 0, 0.02]),
                PartitionEvery = random.Pick<long>([0, 0, 0, 200]) * Scenario.Millisecond,
                RowLossEvery = seed % 16 == 7 ? 100 * Scenario.Millisecond : 0,
            },
        };
    }

    /// <summary>Returns the slots that are told a configuration. Some stay behind until a request tells them.</summary>
    public SlotSet DrawListeners(Configuration told, Configuration to) => SlotSet.Of(to.All.ToList().Where(
        slot => !(world.FindStore(to.Incarnations[slot])?.Configuration?.Epoch >= told.Epoch) && _random.Chance(0.7)));

    /// <summary>Returns the next value of the configuration register; null to go on with the present one.</summary>
    public ConfigurationRecord? Draw(ConfigurationRecord record)
    {
        var now = record.Configuration;
        Configuration? next;
        try
        {
            next = now.IsJoint ? Disturb(now) : DrawChange(now);
        }
        catch (Exception refusal) when (refusal is ArgumentException or InvalidOperationException)
        {
            return null;
        }

        return next is null ? null : new(next, next.IsJoint ? new(_random.NextGuid(), "a controller") : null);
    }

    private Configuration? Disturb(Configuration now)
    {
        var isStuck = now.Joint.Any(view => view.Halves[^1].Slots.ToList().Exists(slot => IsLost(now, slot)));
        return _random.Chance(isStuck ? 0.3 : 0.02) ? now.Abort()
            : !_random.Chance(0.02) ? null
            : now.IsHandingOver ? Replace(now, DrawSlot(now))
            : HandOver(now);
    }

    private Configuration? DrawChange(Configuration now)
    {
        if (_cleaned.TryDequeue(out var cleaning) && cleaning.Clean.Count > 0)
        {
            return cleaning.Finish(now);
        }

        if (now.All.ToList().FindAll(slot => IsLost(now, slot)) is [var lost, ..] && _random.Chance(0.7))
        {
            return Replace(now, lost);
        }

        if (now.Map?.Teams.Any(static team => team is { HasLeftovers: true, IsLeaving: false }) == true
            && _random.Chance(0.8))
        {
            new CleaningRun(world, new Cleaning(now)).Begin(_cleaned.Enqueue);
            return null;
        }

        var some = _random.Pick(now.Teams.AsSpan()).Holder.Team;
        return _random.Between(0, 99) switch
        {
            _ when now.Teams.Length == 1 => AddTeam(now),
            < 15 when now.Teams.Length < TeamsMax => AddTeam(now),
            >= 15 and < 25 => Replace(now, DrawSlot(now)),
            >= 25 and < 30 => now.MarkLeaving(_random.Chance(0.5) ? [some] : []),
            >= 30 and < 42 => Drain(now, some),
            >= 42 and < 55 when world.Weighs => WeightDrawing.Reweigh(now.TeamOf(DrawSlot(now)), _random),
            _ => HandOver(now),
        };
    }

    private bool IsLost(Configuration now, int slot) =>
        world.Supply.FindSound(now.Incarnations[slot]) is null or { HasLostRows: true };

    private int DrawSlot(Configuration now) => _random.Pick<int>([.. now.All]);

    private Configuration Replace(Configuration now, int slot) => now.BeginChange(world.Supply.Provide(), slot);

    private Configuration AddTeam(Configuration now)
    {
        Member[] team = _random.Chance(0.3) && world.Supply.ProvideUsed([]) is { } used ? [used] : [];
        while (team.Length < Team.Size)
        {
            team = [.. team, world.Supply.Provide(team)];
        }

        return now.AddTeams([team]);
    }

    /// <summary>Moves some registers, each to any team. So a team may give and take at once.</summary>
    private Configuration HandOver(Configuration now)
    {
        var isCareful = _random.Chance(0.8);
        var teams = now.Map?.Teams.Where(team => !(isCareful && team.HasLeftovers)).Select(static team => team.Number);
        int[] takers = [.. (teams ?? []).DefaultIfEmpty()];
        return now.BeginHandOver(world.Keys[..^1].Select(Partition.Of).Distinct().Where(_ => _random.Chance(0.7))
            .ToDictionary(static partition => partition, _ => _random.Pick<int>(takers)));
    }

    private Configuration Drain(Configuration now, int team)
    {
        var taker = _random.Pick(now.Teams.AsSpan()).Holder.Team;
        var empty = now.Map!.Teams.Skip(1).FirstOrDefault(one => now.Map.CountOf(one.Number) == 0);
        return empty is not null || _random.Chance(0.1)
            ? now.Dissolve([empty?.Number ?? team])
            : now.BeginHandOver(now.Map.Holders.Index().Where(one => one.Item.Team == team)
                .ToDictionary(static one => one.Index, _ => taker));
    }
}
