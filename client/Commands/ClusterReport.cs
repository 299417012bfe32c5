using System.Diagnostics;
using System.Text.Json;
using CasPaxos.Orleans;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Client;

/// <summary>Prints the members of a cluster, their history, and the progress of a change.</summary>
internal sealed class ClusterReport(Printer printer) : IProgress<ConfigurationRecord>
{
    /// <summary>The shortest time between two lines of progress.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _printing = new();
    private readonly Stopwatch _clock = new();
    private ConfigurationRecord? _first; // The change, when this command first saw it.
    private TimeSpan _next;

    /// <summary>Prints the progress. The rate is that since this command first saw the change.</summary>
    public void Report(ConfigurationRecord value)
    {
        if (ClusterMembers.Of(value).Change is not { } change)
        {
            return;
        }

        if (change.Id != _first?.Change!.Id)
        {
            (_first, _next) = (value, Interval);
            _clock.Restart();
            var what = MemberCommands.Describe(value);
            printer.Note($"Change {change.Id}, epoch {value.Configuration.Epoch}: {what}");
        }
        else if (_clock.Elapsed >= _next)
        {
            _next = _clock.Elapsed + Interval;
            var rate = (change.Registers - _first.Change!.Rewritten) / _clock.Elapsed.TotalSeconds;
            printer.Progress(
                Describe(change with { RegistersPerSecond = rate }), (double)change.Registers / change.Total);
        }
    }

    /// <summary>Prints the members after a change.</summary>
    /// <exception cref="CommandFailedException">Somebody else has taken the change back.</exception>
    public void End(ConfigurationRecord record)
    {
        if (record.History.FirstOrDefault(one => one.Epoch == _first?.Configuration.Epoch + 1) is
            { What: MemberCommands.TakenBack } abort)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"The change was taken back by {abort.By}. Reason: {abort.Reason ?? "none given"}.");
        }

        Members(record);
    }

    /// <summary>Names a damaged register whose loss the operator has accepted. Safe for concurrent use.</summary>
    public void Loss(RegisterKey key)
    {
        lock (_printing)
        {
            printer.Detail($"Register '{key}' may lose its latest changes. Check its value.");
        }
    }

    public void Members(ConfigurationRecord record) => Print(record, MemberLines);

    public void History(ConfigurationRecord record) => Print(record, static cluster =>
    {
        var table = new TextTable("EPOCH", "TIME", "BY", "WHAT", "REASON");
        foreach (var one in cluster.History)
        {
            table.Add($"{one.Epoch}", $"{one.At:u}", one.By, one.What, one.Reason ?? "-");
        }

        return table.Lines();
    });

    /// <summary>Prints the result of a dry run.</summary>
    public void Plan(ConfigurationRecord planned)
    {
        List<string> lines = [$"The change is possible: {MemberCommands.Describe(planned)}."];
        if (planned.Change is { Total: { } total } change)
        {
            var areNodes = planned.Configuration.Members.All(static one => NodeAccess.IsAddress(one.Address ?? ""));
            var rate = change.RegistersPerSecond ?? (areNodes ? null : MembershipOptions.RegistersPerSecondDefault);
            var time = total / rate is { } seconds
                ? $", which takes {Job.Describe(TimeSpan.FromSeconds(seconds))} or more"
                : "";
            lines.Add($"It copies about {total:N0} registers{time}.");
        }

        Print(planned, _ => lines.Append("Nothing was changed."));
    }

    /// <summary>Returns a line of progress.</summary>
    public static string Describe(MemberChangeProgress change) =>
        Job.Describe(new JobProgress(change.Registers, change.Total, change.RegistersPerSecond), "copied");

    public static IEnumerable<string> MemberLines(ClusterMembers cluster)
    {
        var home = cluster.Members.Where(member => member is { State: not MemberState.Leaves, Team: 0 }).ToList();
        var (votes, hasWeights) = (home.Sum(member => member.Weight), cluster.Members.Any(member => member.Weight > 1));
        var teams = cluster.Teams.ToDictionary(static team => team.Number);
        string[] columns = hasWeights ? ["REPLICA", "ADDRESS", "STATE", "WEIGHT"] : ["REPLICA", "ADDRESS", "STATE"];
        var table = new TextTable(teams.Count == 0 ? columns : [.. columns, "SHARD", "SHARE", "CHANGE"]);
        foreach (var member in cluster.Members)
        {
            string[] cells = [$"{member.Slot}", member.Address ?? "-", member.State.ToString().ToLowerInvariant()];
            cells = hasWeights ? [.. cells, $"{member.Weight}"] : cells;
            table.Add(teams.GetValueOrDefault(member.Team) is { } team && TeamStatusInfo.Of(team, [], 0) is var info
                ? [.. cells, $"{team.Number}", info.Share, info.Activity]
                : cells);
        }

        var lines = table.Lines().Prepend(
            $"Cluster {cluster.ClusterId}, epoch {cluster.Epoch}; prepare needs {cluster.PrepareQuorum}, accept " +
            $"{cluster.AcceptQuorum} of {votes} {(votes > home.Count ? "votes" : "replicas")}" +
            (teams.Count > 1 ? " in shard 0" : ""));
        return cluster.Change is not { } change ? lines : lines.Append(
            $"A change is under way, begun by {change.By}: {Describe(change)}. Continue it with 'caspaxos cluster " +
            "resume', or take it back with 'caspaxos cluster abort'.");
    }

    private void Print(ConfigurationRecord record, Func<ClusterMembers, IEnumerable<string>> toLines)
    {
        var cluster = ClusterMembers.Of(record);
        foreach (var line in printer.Json ? [JsonSerializer.Serialize(cluster.ToDocument())] : toLines(cluster))
        {
            printer.Line(line);
        }
    }
}
