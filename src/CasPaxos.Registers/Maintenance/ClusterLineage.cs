using System.Text.RegularExpressions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Tells from which other clusters a cluster has got its registers. Pure.</summary>
internal static partial class ClusterLineage
{
    /// <summary>The most events that <see cref="ConfigurationRecord.History"/> has.</summary>
    private const int FullHistory = 64;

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

    /// <summary>False if the record shows that the file is from an unrelated cluster.</summary>
    public static bool MayDescend(ConfigurationRecord record, ExportHeader file) =>
        ListSources(record) is [_, ..] sources ? sources.Contains(file.ClusterId) : HasForgottenSource(record, file);

    /// <summary>
    /// A full history drops its oldest events, but the version floor still shows that the cluster has got the file of
    /// another one, and when (rule 30). A backup of that one is older than this, and than all events that are left.
    /// </summary>
    private static bool HasForgottenSource(ConfigurationRecord record, ExportHeader file) =>
        record.History.Length >= FullHistory && file.Began < record.History[0].At
        && VersionClock.FindFloor(version: 0, file.Began, file.Began) < record.Configuration.Floors.Version;

    [GeneratedRegex(
        @"^finished: (restore|import) .*?from cluster (?<id>[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})(?!.* to undo )")]
    private static partial Regex Finished();
}
