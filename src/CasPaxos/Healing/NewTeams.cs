using CasPaxos.Partitions;

namespace CasPaxos.Healing;

/// <summary>Groups spares into teams that are spread over as many zones as home is.</summary>
internal static class NewTeams
{
    /// <returns>Null if there are too few spares.</returns>
    public static HealingStep? Plan(HealingView view, IReadOnlyList<EmptyNode> spares, int kept, bool mayShareMachine)
    {
        var configuration = view.Record.Configuration;
        var most = Math.Min((spares.Count - kept) / Team.Size, PartitionMap.TeamsMax - configuration.Teams.Length);
        if (most <= 0)
        {
            return null;
        }

        if (FindObstacle(view, spares) is { } obstacle)
        {
            return new HealingStep.Warn(obstacle);
        }

        var home = view.Members.Where(member => configuration.Teams[0].All.Contains(member.Slot));
        var zones = Math.Min(Team.Size, home.DistinctBy(static member => member.Zone).Count());
        var bytes = configuration.Teams.Sum(
            team => view.Members.Where(member => team.All.Contains(member.Slot)).Max(static member => member.Bytes));
        var needed = bytes / (configuration.Teams.Length + most) / DiskRoom.FullShare;
        var (left, teams) = (spares.Where(node => node.FreeBytes > needed).ToList(), new List<IReadOnlyList<string>>());
        if (left.Count < Team.Size)
        {
            return new HealingStep.Warn(
                $"A new member needs {Math.Ceiling((needed + DiskRoom.NewStore) / DiskRoom.Mebibyte):0} MiB of free " +
                $"disk space, but {spares.Except(left).First().Address} has less. Free some, or start another spare.");
        }

        while (teams.Count < most && Choose(left, mayShareMachine) is { Count: Team.Size } team
            && team.DistinctBy(static node => node.Zone).Count() >= zones)
        {
            teams.Add(team.ConvertAll(static node => node.Address));
            left.RemoveAll(team.Contains);
        }

        return teams.Count > 0
            ? new HealingStep.Form(teams, $"{spares.Count} spares are ready.")
            : new HealingStep.Warn(
                $"A shard needs {Team.Size} spares on different machines and in {zones} zones, as shard 0 has.");
    }

    private static string? FindObstacle(HealingView view, IReadOnlyList<EmptyNode> spares) =>
        view.Members.FirstOrDefault(static member => !member.IsNode) is { } database
            ? $"Only a cluster of nodes can grow, but replica {database.Slot} is in a database. Move it " +
                "to a node first."
        : !spares.All(static node => node.MayFormTeam) ? "A spare is still starting."
        : null;

    /// <summary>Takes from the zones with the most spares, so that the rest can form teams too.</summary>
    private static List<EmptyNode> Choose(List<EmptyNode> spares, bool mayShareMachine)
    {
        var (team, sizes) = (new List<EmptyNode>(), spares.CountBy(static node => node.Zone).ToDictionary());
        while (team.Count < Team.Size && spares.Except(team)
            .Where(node => mayShareMachine || node.Machine is null || !team.Exists(one => one.Machine == node.Machine))
            .MinBy(node => (team.Count(one => one.Zone == node.Zone), -sizes[node.Zone])) is { } next)
        {
            team.Add(next);
        }

        return team;
    }
}
