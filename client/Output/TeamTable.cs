using CasPaxos.Orleans;

namespace CasPaxos.Client;

/// <summary>Shows the teams of a cluster that has grown.</summary>
internal static class TeamTable
{
    /// <param name="teams">Null for a cluster that has not grown, which needs no table.</param>
    /// <param name="slots">The state of the slots; null if they were not asked.</param>
    public static IEnumerable<string> Lines(
        IReadOnlyList<TeamStatusInfo>? teams, IReadOnlyList<SlotStatusInfo>? slots = null)
    {
        var serving = slots?.Where(static slot => slot.Serves).Select(static slot => slot.Slot);
        var zoned = (slots ?? []).Where(static slot => slot.Store?.Zone is not null).ToList();
        string[] columns = ["SHARD", "REPLICAS", "PARTITIONS", "SHARE", "CHANGE"];
        columns = zoned.Count == 0 ? columns : [.. columns, "ZONES"];
        var table = new TextTable(serving is null ? columns : [.. columns, "QUORUM"]);
        foreach (var team in teams ?? [])
        {
            string[] cells =
                [$"{team.Number}", string.Join(',', team.Slots), $"{team.Partitions}", team.Share, team.Activity];
            var zones = zoned.Where(slot => team.Slots.Contains(slot.Slot)).Select(static slot => slot.Store!.Zone);
            cells = zoned.Count == 0 ? cells : [.. cells, string.Join(',', zones.Distinct().DefaultIfEmpty("-"))];
            table.Add(serving is null ? cells : [.. cells, team.HasQuorum(serving) ? "yes" : "NO"]);
        }

        return teams is null ? [] : table.Lines().Prepend("");
    }
}
