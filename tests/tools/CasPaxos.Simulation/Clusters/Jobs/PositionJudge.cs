using CasPaxos.Partitions;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// A node that gets a position in the journal of a peer never looks at the entries before it. So it must have held each
/// row that the peer had then, or a later one (rules 45 and M20).
/// </summary>
internal sealed class PositionJudge(Cluster cluster, ChosenRecords chosen)
{
    public void Watch(StoreEngine engine) =>
        engine.Positioning += (peer, position) => Judge(engine.Server, peer, position);

    private void Judge(ModelServer node, Guid peer, long position)
    {
        var (own, members) = (node.Disk.Identity!.Incarnation, cluster.Newest);
        if (position == 0 || members.FindSlot(peer) is not { } slot || cluster.Lost.Contains(slot))
        {
            return;
        }

        var source = cluster.ServerOf(slot);
        cluster.World.Note("note", $"{node.Name} gets the position {position} of {source.Name}.");
        var (_, then) = source.History.Find(
            past => past.Disk.Identity?.Incarnation == peer && past.Disk.Journal.End == position);
        foreach (var (key, row) in then.Rows.Where(static one => !one.Value.Accepted.IsZero))
        {
            // It may have been a leftover in between, which nobody copies.
            var mayHaveLeft = members.Map is not null
                && (members.IsLeftover(key, slot) || source.Disk.Rows.GetValueOrDefault(key)?.Accepted != row.Accepted);
            if (!mayHaveLeft && !chosen.Damaged.Contains(key) && !chosen.VotesOf(key).Exists(
                vote => vote.Ballot >= row.Accepted && (vote.IsErased || vote.Holders.Contains(own))))
            {
                cluster.World.Violate($"{node.Name} gets a position, but lacks {row.Accepted} of {key}", key.Text);
            }
        }
    }
}
