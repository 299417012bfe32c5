using CasPaxos.Registers;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>Judges what claims to show all registers at one moment (rules 31 to 33).</summary>
internal sealed class MomentJudge(ClientWorld world, ChosenRecords chosen)
{
    /// <summary>
    /// At one time since its beginning, a power failure could have left all of the page. So it has every write that
    /// was acknowledged before it, and no write without those that were acknowledged before that one.
    /// </summary>
    public void Judge(string what, RegisterPage page, long began)
    {
        var states = page.Registers.ToDictionary(one => one.Key, one => new Snapshot(one.ETag, one.Value));
        var excused = page.Unreadable.Select(static one => one.Key).ToList();
        var keys = chosen.Keys.Union(states.Keys).Except(excused).ToList();

        // Only a proposal can make a state possible.
        var times = keys.SelectMany(chosen.VotesOf).Select(static vote => vote.ProposedAt).Where(time => time > began);
        if (!excused.TrueForAll(chosen.Damaged.Contains))
        {
            world.Violate($"{what} reports {string.Join(", ", excused)} as unreadable, but not all are");
        }
        else if (!times.Prepend(began).Any(time => keys.TrueForAll(key => Fits(key, time))))
        {
            var found = string.Join(", ", page.Registers.Select(static one => $"{one.Key} at {one.ETag.Version}"));
            world.Violate($"since {what} began, the cluster never had its state: {found}");
        }

        bool Fits(RegisterKey key, long time) =>
            chosen.CouldHaveLeft(key, states.GetValueOrDefault(key, Snapshot.Absent), time);
    }
}
