using System.Text.RegularExpressions;
using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos.Operators;

/// <summary>The acts that change data. Each tells the judge what its target must have afterwards.</summary>
internal sealed class DataTasks(Site site, ExpectedData data, ClumsyOperator operating, Random random)
{
    private const string Key = $"{ExpectedData.Prefix}1"; // Another key begins with this one.
    private const string NoGrain = "No such grain";

    private static readonly (string, string, string) WrongFile = (".jsonl", ".json", @"\.json\b");

    public Task RunAsync(OperatorAct act) => act switch
    {
        OperatorAct.Registers => ChangeRegistersAsync(),
        OperatorAct.Logs => ChangeLogsAsync(),
        OperatorAct.Import => ImportAsync(),
        OperatorAct.Undo => UndoAsync(),
        OperatorAct.Forget => ForgetAsync(),
        OperatorAct.Expiry => PauseExpiryAsync(),
        OperatorAct.Upkeep => KeepUpAsync(),
        OperatorAct.Restore => RestoreAsync(),
        OperatorAct.Conditions => ChangeConditionallyAsync(),
        OperatorAct.Locks => new CoordinationTasks(site, data, operating).ChangeLocksAsync(),
        OperatorAct.Letters => new CoordinationTasks(site, data, operating).ChangeDeadLettersAsync(),
        _ => throw new ArgumentOutOfRangeException(nameof(act)),
    };

    private static string OptionsOf(string workload, int id) =>
        $"--grain {(workload == Features.States ? "state" : "journaled")}numbers/{id:X} --exact --apply";

    private int ChooseGrain() => ExpectedData.Targets[random.Next(ExpectedData.Targets.Length)];

    private async Task ChangeRegistersAsync()
    {
        const string Absent = "does not exist";
        await operating.RunAsync(new($"delete {Key}") { Typo = (Key, "kept/l", Absent), Done = Absent });
        data.Registers.Remove(Key);
        await data.CheckAsync();
        var value = data.NextValue();
        await operating.RunAsync(new($"put {Key} {value}"));
        data.Registers[Key] = value;
    }

    /// <summary>A condition or an operation id lets each of these take effect only once.</summary>
    private async Task ChangeConditionallyAsync()
    {
        var key = $"{ExpectedData.Prefix}number-{data.NextValue()}";
        await operating.RunAsync(new($"create {key} 1") { Done = "exists" });
        await operating.RunAsync(new($"cas {key} 2 --etag {await ReadETagAsync()}") { Done = "expected ETag" });
        foreach (var change in new[] { $"incr {key} 5", $"append {key} 0" })
        {
            await operating.RunAsync(new($"{change} --operation-id {Guid.NewGuid()} --since {await ReadETagAsync()}"));
        }

        data.Registers[key] = "70";

        async Task<string> ReadETagAsync() =>
            Regex.Match(await site.Nodes.RunAsync($"get {key} --json"), @"\d+-[0-9a-f]{32}").Value;
    }

    private async Task ChangeLogsAsync()
    {
        const string Absent = "There is no log";
        var (log, file) = ($"audit-{data.NextValue()}", site.NewFile());
        await File.WriteAllLinesAsync(file, ["first", "second", "third"]);
        await operating.RunAsync(new($"log append {log} --lines --file {file} --at 0") { Done = "next index is 3" });
        await operating.RunAsync(new($"log trim {log} --before 2") { Typo = ("audit", "adit", Absent) });
        var left = await site.Nodes.RunAsync($"log read {log}");
        Expect.That(left.Contains("third") && !left.Contains("second"), $"After its trim, the log has: {left}");
        await operating.RunAsync(new($"log delete {log}") { Typo = ("audit", "adit", Absent), Done = Absent });
        await site.Nodes.RunAsync($"log show {log}", exitCode: 3);
    }

    private async Task<string> BackUpAsync()
    {
        var file = site.NewFile();
        await operating.RunAsync(new($"backup {file} --rate 100") { Done = "exists. Choose another name" });
        return file;
    }

    private async Task ImportAsync()
    {
        const string Target = $"{Key}0";
        var (file, earlier) = (await BackUpAsync(), data.Registers[Target]);
        await data.PutAsync(Target);
        await data.PutAsync(Key);
        await operating.RunAsync(new($"import {file} --prefix {Target} --overwrite") { Typo = WrongFile });
        data.Registers[Target] = earlier;
    }

    private async Task UndoAsync()
    {
        var file = await BackUpAsync();
        foreach (var workload in ExpectedData.Workloads)
        {
            var id = ChooseGrain();
            var earlier = data.Grains[(workload, id)];
            await Task.WhenAll(ExpectedData.Targets.Select(target => data.AddAsync(workload, target)));
            await operating.RunAsync(new($"undo {file} {OptionsOf(workload, id)} --save {Path.GetDirectoryName(file)}")
            {
                Typo = ("numbers/", "nubmers/", NoGrain),
            });
            data.Grains[(workload, id)] = earlier;
        }
    }

    private async Task ForgetAsync()
    {
        foreach (var workload in ExpectedData.Workloads)
        {
            var id = ChooseGrain();
            await operating.RunAsync(
                new($"forget {OptionsOf(workload, id)}") { Typo = ("numbers/", "nubmers/", NoGrain), Done = NoGrain });
            data.Grains[(workload, id)] = "";
            await data.CheckAsync();
            await data.AddAsync(workload, id);
        }
    }

    private async Task PauseExpiryAsync()
    {
        foreach (var (verb, status) in new[] { ("pause", 9), ("resume", 0) })
        {
            await operating.RunAsync(
                new($"expiry {verb} --storage baskets") { Typo = ("baskets", "basket", "storage") });
            await site.Nodes.RunAsync("expiry status", exitCode: status);
        }
    }

    private async Task KeepUpAsync()
    {
        await operating.RunAsync(new("verify --repair --rate 100"));
        await operating.RunAsync(new("parts resume"));
        await operating.RunAsync(new("parts collect"));

        // A node that was drained keeps its former store for a day. Nothing else may remain.
        await operating.RunAsync(new("purge") { Done = @"(?s)\A(?!.*REMAINS:(?![^\n]*a former store)).*REMAINS:" });
    }

    private async Task RestoreAsync()
    {
        var acknowledged = data.Acknowledged;
        var file = await BackUpAsync();
        await using var next = Site.NewCluster(1);
        await next.StartAsync(1);
        await operating.RunAsync(new($"restore {file} --init --rate 50")
        {
            Cluster = next,
            Typo = WrongFile,
            Done = "already restored here",
            Foreign = "Restore into a new cluster",
        });
        await next.Silos[0].WaitUntilReadyAsync();
        var problem = await data.FindProblemAsync(next, acknowledged);
        Expect.That(problem is null, $"In the restored cluster: {problem}");

        await next.Silos[0].KillAsync();
        var salvaged = site.NewFile();
        await operating.RunAsync(new($"salvage {salvaged} --from {next.DataOf(0)} --rate 100")
        {
            Cluster = next,
            Typo = ("node-0", "node0", "node0"),
            Done = "exists. Choose another name",
            NeedsCluster = false,
        });
        var lines = await File.ReadAllTextAsync(salvaged);
        Expect.That(data.Registers.Keys.All(lines.Contains), $"{salvaged} lacks a register.");
    }
}
