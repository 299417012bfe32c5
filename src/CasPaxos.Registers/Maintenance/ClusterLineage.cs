using System.Text.RegularExpressions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Tells from which other clusters a cluster has got its registers. Pure.</summary>
internal static partial class ClusterLineage
{
    /// <summary>Returns the clusters whose files were restored or imported here. An undo does not count.</summary>
    public static List<Guid> ListSources(ConfigurationRecord record) =>
    [
        .. from one in record.History
           let match = Finished().Match(one.What)
           where match.Success
           let source = Guid.Parse(match.Groups["id"].Value)
           where source != record.Configuration.ClusterId
           select source,
    ];

    [GeneratedRegex(
        @"^finished: (restore|import) .*?from cluster (?<id>[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})(?!.* to undo )")]
    private static partial Regex Finished();
}
