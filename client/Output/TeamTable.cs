using CasPaxos.Orleans;

namespace CasPaxos.Client;

/// <summary>Shows the teams of a cluster that has grown.</summary>
internal static class TeamTable
{
    /// <param name="teams">Null for a cluster that has not grown, which needs no table.</param>
    /// <param name="serving">The slots that serve; null if they were not asked.</param>
    public static IEnumerable<string> Lines(IReadOnlyList<TeamStatusInfo>? teams, IEnumerable<int>? serving = null)
    {
        string[] columns = ["TEAM", "SLOTS", "PARTITIONS", "SHARE", "CHANGE"];
        var table = new TextTable(serving is null ? columns : [.. columns, "QUORUM"]);
        foreach (var team in teams ?? [])
        {
            string[] cells =
                [$"{team.Number}", string.Join(',', team.Slots), $"{team.Partitions}", team.Share, team.Activity];
            table.Add(serving is null ? cells : [.. cells, team.HasQuorum(serving) ? "yes" : "NO"]);
        }

        return teams is null ? [] : table.Lines().Prepend("");
    }
}
