using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Follows the runbooks. If another event makes a command fail, it repeats the command.</summary>
internal sealed class EventOperator(ApplicationCluster cluster, Timeline timeline)
{
    private const int Refused = 2;
    private const int Absent = 3;
    private const int Problems = 9;

    private static readonly TimeSpan Distance = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentQueue<SiloProcess> _commands = [];
    private (long Began, long Ended) _backup;
    private Task _restoring = Task.CompletedTask;
    private int _restores;

    /// <summary>How long a command may take; null for a few minutes.</summary>
    public TimeSpan? CommandTime { get; init; }

    /// <summary>True to give commands only their default timeout.</summary>
    public bool KeepsTimeout { get; init; }

    private string Backup => cluster.Scope.PathOf($"backup-{_backup.Began}.jsonl");

    public async Task InitializeAsync()
    {
        await (cluster.HasDatabases ? RunOnceAsync("init")
            : cluster.Teams == 1 ? cluster.InitializeAsync()
            : InsistAsync(() => RunAsync($"init --teams {cluster.Teams} --wait 170 --resume")));
        await TurnLogsOnAsync();
    }

    /// <summary>Connects to the present nodes, but not to a cluster that is being restored.</summary>
    /// <exception cref="InvalidOperationException">It is not possible now.</exception>
    public async Task<(RegisterClient, IDisposable)> ConnectAsync()
    {
        var (restores, restoring) = (_restores, _restoring);
        try
        {
            var nodes = await TestNodes.OpenAsync(cluster.Nodes);
            if (restoring.IsCompleted && restores == _restores)
            {
                return (new RegisterClient(nodes.Configuration, nodes.Acceptors), nodes);
            }

            nodes.Dispose();
            throw new InvalidOperationException("A restore is under way.");
        }
        catch (GrpcClusterException refused)
        {
            throw new InvalidOperationException(refused.Message, refused);
        }
    }

    public async Task BackUpAsync()
    {
        _backup.Began = Timeline.Now;
        await InsistAsync(() => RunAsync($"backup {Backup} --one-moment"));
        _backup.Ended = Timeline.Now;
    }

    /// <param name="isFar">True to delay the import's messages, so that grains write between its steps.</param>
    public async Task UndoAsync(bool isFar)
    {
        var began = Timeline.Now;
        var (exitCode, output) = await InsistAsync(
            () => RunLaterAsync($"import {Backup} --overwrite", isFar), Problems);
        string[] conflicts = [.. output.Split('\n').SelectMany(static line => line.Split('\t').Skip(1))];
        timeline.Rollbacks.Enqueue(new(_backup, (began, Timeline.Now), IsRestore: false, conflicts));
        Report.Line($"  The import has ended with {exitCode}. {output.Trim().Split('\n')[^1]}");
    }

    /// <summary>Ends all processes of the cluster, and restores the backup into empty nodes.</summary>
    /// <param name="isSecret">True to keep it from the judge, who must then report a loss.</param>
    public Task RestoreAsync(bool isSecret) => _restoring = RestoreNowAsync(isSecret);

    public Task ResumeExpiryAsync() => InsistAsync(() => RunLaterAsync("expiry resume"), Absent);

    /// <summary>Resumes each shard that has given up jobs, and returns their number.</summary>
    public async Task<int> ResumeJobsAsync()
    {
        var shards = ListOf("shards", (await InsistAsync(() => RunLaterAsync("durable-jobs list --json"))).Output)
            .Where(static shard => (string)shard!["state"]! == "poisoned" || (int)shard["failedJobs"]! > 0).ToList();
        foreach (var shard in shards)
        {
            var (_, output) = await InsistAsync(() => RunLaterAsync($"durable-jobs resume {shard!["id"]}"), Refused);
            Report.Line($"  {output.Trim().Split('\n')[^1]}");
        }

        return shards.Count;
    }

    /// <summary>Returns the slot of a node.</summary>
    public async Task<string> FindSlotAsync(SiloProcess node) => SlotOf(
        cluster.Members[node.Number].Location, (await InsistAsync(() => RunAsync("cluster show --json"))).Output)!;

    /// <summary>Loses a node for good, and replaces it by an empty one with another address.</summary>
    public async Task ReplaceAsync(SiloProcess node, string slot)
    {
        await _restoring;
        var (restores, lost) = (_restores, cluster.Members[node.Number].Location);
        await node.HoldDownAsync();
        await cluster.WipeAsync(node, takesNewAddress: true);
        node.Release();
        await InsistAsync(async () =>
        {
            await (cluster.Teams > 1 && restores == _restores ? AbortHandOverAsync() : Task.CompletedTask);

            // A restore makes a new cluster of the present nodes, so nothing is left to replace.
            var replace = $"cluster replace --slot {slot} --with {cluster.Members[node.Number].Seed}";
            var result = restores == _restores ? await RunAsync(replace) : (ExitCode: 0, Output: "");
            return result.ExitCode != 0 && restores == _restores && (await RunAsync("cluster resume")).ExitCode == 0
                && await RunAsync("cluster show --json") is (0, var members) && SlotOf(lost, members) is null
                ? (0, "")
                : result;
        });
        await InsistAsync(() => RunLaterAsync("verify --repair"), Problems);
        await TurnLogsOnAsync();
    }

    /// <summary>Runs a command that must succeed at its first attempt.</summary>
    public async Task RunOnceAsync(string command)
    {
        var (exitCode, output) = await RunAsync(command);
        Report.Line($"  {output.Trim().Split('\n')[^1]}");
        Expect.That(exitCode == 0, $"'{command}' ends with {exitCode}: {output}");
    }

    /// <summary>Warnings may precede the line of JSON.</summary>
    private static JsonArray ListOf(string name, string shown) => JsonNode.Parse(
        shown[shown.IndexOf('{', StringComparison.Ordinal)..(shown.LastIndexOf('}') + 1)])![name]!.AsArray();

    private static string? SlotOf(Uri node, string shown) => ListOf("members", shown)
        .FirstOrDefault(member => ((string)member!["address"]!).Split('/').Contains(node.Authority))
        ?["slot"]?.ToString();

    /// <summary>A cluster has one change at a time, and a hand-over cannot end without the lost node.</summary>
    private async Task AbortHandOverAsync()
    {
        if (await RunAsync("cluster show --json") is (0, var shown)
            && ListOf("teams", shown).Any(static team => (int)team!["giving"]! > 0))
        {
            await RunAsync("cluster abort");
        }
    }

    private async Task RestoreNowAsync(bool isSecret)
    {
        _restores++;
        var began = Timeline.Now;
        await Task.WhenAll(cluster.Hosts.Select(static silo => silo.HoldDownAsync())
            .Concat(_commands.Append(cluster.Guest).Select(static other => other?.KillAsync() ?? Task.CompletedTask)));
        if (!isSecret)
        {
            timeline.Rollbacks.Enqueue(new(_backup, (began, Timeline.Now), IsRestore: true, Conflicts: []));
        }

        foreach (var silo in cluster.Hosts)
        {
            await cluster.WipeAsync(silo, takesNewAddress: false);
        }

        Array.ForEach(cluster.Hosts, static silo => silo.Release());
        await (cluster.Guest is { Id: null } guest ? Task.Run(guest.Start) : Task.CompletedTask);
        await InsistAsync(() => RunAsync($"restore {Backup} --init --teams {cluster.Teams}"));
        await TurnLogsOnAsync();
    }

    /// <summary>A restore leaves no change log, and neither does an interrupted replacement.</summary>
    private async Task TurnLogsOnAsync()
    {
        if (cluster.HasDatabases)
        {
            await InsistAsync(() => RunAsync("cluster change-log on"));
            Report.Line("  Each database has a change log.");
        }
    }

    private async Task<(int ExitCode, string Output)> InsistAsync(
        Func<Task<(int ExitCode, string Output)>> attempt, int tolerated = 0)
    {
        using var limit = new CancellationTokenSource(2 * (cluster.Patience + Application.Timeouts.Outage));
        for (; ; await Task.Delay(TimeSpan.FromSeconds(2)))
        {
            var result = await attempt();
            if (result.ExitCode == 0 || result.ExitCode == tolerated)
            {
                return result;
            }

            Expect.That(!limit.IsCancellationRequested, $"A command ends with {result.ExitCode}: {result.Output}");
        }
    }

    /// <summary>Nobody works on a cluster before its restore is complete.</summary>
    private async Task<(int ExitCode, string Output)> RunLaterAsync(string command, bool isFar = false)
    {
        await _restoring;
        return await RunAsync(command, isFar);
    }

    private async Task<(int ExitCode, string Output)> RunAsync(string command, bool isFar = false)
    {
        var members = cluster.Members.ToArray();
        var cables = members.Where(_ => isFar).Select(static member => member.Location)
            .Select(static far => new TcpProxy(far.Port) { Target = IPAddress.Parse(far.Host), Delay = Distance })
            .ToList();
        var process = cluster.StartCommand(
            KeepsTimeout ? command : $"{command} --timeout 10",
            members.Select((member, slot) => isFar ? member.SeedAt("127.0.0.1", cables[slot].Port) : member.Seed));
        _commands.Enqueue(process);
        try
        {
            return (await process.WaitForExitAsync(CommandTime), process.ReadLog());
        }
        finally
        {
            await Task.WhenAll(cables.Select(static cable => cable.DisposeAsync().AsTask()));
        }
    }
}
