namespace CasPaxos.Restarts;

/// <summary>What the store of a stopping node is worth to its team.</summary>
internal enum DepartureStep
{
    /// <summary>The others do not need it.</summary>
    Go,

    /// <summary>They have a quorum only with it.</summary>
    Stay,

    /// <summary>They have no quorum even with it.</summary>
    NoHelp,
}

/// <summary>Decides whether a node that was told to stop may close its store (rule K2).</summary>
internal static class Departure
{
    /// <param name="team">The configuration of the node's team.</param>
    /// <param name="own">The slot of the node.</param>
    /// <param name="serving">The slots that serve.</param>
    /// <param name="well">Those of them without a warning. A node that starts, catches up or stops has one.</param>
    /// <param name="leaving">Those of them whose silos have left the cluster.</param>
    public static DepartureStep Decide(Configuration team, int own, SlotSet serving, SlotSet well, SlotSet leaving)
    {
        var self = default(SlotSet).With(own);

        // Nodes that stop together go in the order of their slots. Otherwise each would wait for the other.
        var staying = well.Union(SlotSet.Of(leaving.ToList().Where(slot => slot > own))).Except(self);
        if (team.IsReadQuorum(staying) || !team.IsReadQuorum(team.All.Except(self)))
        {
            return DepartureStep.Go;
        }

        return team.IsReadQuorum(serving.Union(self)) ? DepartureStep.Stay : DepartureStep.NoHelp;
    }
}
