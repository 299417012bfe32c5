namespace CasPaxos.Registers.Slots;

/// <summary>Tells an operator that a cluster has too few replicas to survive the loss of one.</summary>
internal static class Redundancy
{
    /// <summary>The fewest replicas of which a majority remains when one is lost.</summary>
    public const int SlotsMin = 3;

    /// <summary>Says what a loss would do to a cluster of one or two replicas; null for a larger one.</summary>
    public static string? FindShortage(Configuration configuration) => configuration.Slots switch
    {
        1 => "The cluster has one replica, so there is only one copy of its data.",
        2 => "The cluster has only two replicas, so the loss of one can stop it.",
        _ => null,
    };

    /// <summary>
    /// Refuses an init of one or two replicas if the settings of a node list more. Beyond three, the others may be
    /// spares.
    /// </summary>
    /// <exception cref="ClusterException">The init has left nodes out.</exception>
    public static void CheckNoneIsLeftOut(Configuration planned, IEnumerable<SlotFacts> slots)
    {
        if (planned.Slots < SlotsMin
            && slots.FirstOrDefault(slot => slot.ListedNodes?.Count > planned.Slots) is { ListedNodes: { } nodes } node)
        {
            throw new ClusterException(
                $"{node.Place} has {nodes.Count} nodes in its settings, but the init names only {planned.Slots} of " +
                $"them. Name all members, in a command with --direct {string.Join(',', nodes)}. For a smaller " +
                "cluster, remove the others from the setting Nodes, or run 'caspaxos init --accept-risk'.");
        }
    }

    /// <summary>Says what to do with a store that is in the options, but is no member.</summary>
    public static string AdviseOnUnused(Configuration configuration, string address)
    {
        // A database is added by its connection string, of which the address is only a part.
        var isNode = Uri.TryCreate(address, UriKind.Absolute, out var uri) && uri.Scheme is "http" or "https";
        var add = $"Add it with 'caspaxos cluster add --with {(isNode ? address : "CONNECTION_STRING")}'";
        return FindShortage(configuration) is { } shortage
            ? $"{shortage} {add}. Remove it from the options only if you want no more replicas."

            // No member has ever left.
            : configuration.Epoch == 1 ? $"The init has not named it. {add}, or remove it from the options."
            : "Remove it from the options.";
    }
}
