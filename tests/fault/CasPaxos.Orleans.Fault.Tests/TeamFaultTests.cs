using System.Collections.Concurrent;
using System.Text;
using CasPaxos.Coordination;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Node processes form teams and hand partitions over, while some of them die.</summary>
[Trait("Category", "Slow")]
public sealed class TeamFaultTests(ITestOutputHelper output) : IDisposable
{
    private static readonly RegisterKey[] Keys =
        [.. Enumerable.Range(0, 400).Select(number => new RegisterKey($"kept/{number:000}"))];

    private readonly TemporaryFolder _folder = new("caspaxos-teams-");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Locks_and_watches_go_on_while_the_cluster_grows_and_shrinks()
    {
        await using var nodes = new GrowingNodes(6);
        var registers = await CreateAsync(nodes, members: 3);
        await using var coordinator = new Coordinator(registers, new() { SessionDuration = TimeSpan.FromMinutes(1) });
        var held = await Task.WhenAll(Enumerable.Range(0, 8).Select(one => coordinator.AcquireAsync($"lock {one}")));
        var seen = new ConcurrentDictionary<RegisterKey, string>();
        using var stop = new CancellationTokenSource();
        var watching = WatchAsync(coordinator, seen, stop.Token);

        await nodes.StartAsync(6);
        var grown = await nodes.RunAsync("cluster grow --to 6");
        await FillAsync(registers, "grown");
        await Eventually.HoldsAsync(() => Task.FromResult(seen.Count(one => one.Value == "grown") == Keys.Length));
        var drained = await nodes.RunAsync("cluster drain --team 1");
        await Task.WhenAll(nodes.Silos.Skip(3).Select(silo => silo.StopAsync()));
        await stop.CancelAsync();
        await watching;

        Assert.Contains("Shares: shard 0 50.0 %, shard 1 50.0 %", grown, StringComparison.Ordinal);
        Assert.Matches($"may be removed: .*{nodes.Addresses[3]}", drained);
        await AssertFilledAsync(registers, "grown");
        foreach (var (number, first) in held.Index())
        {
            Assert.False(first.Lost.IsCancellationRequested);
            await first.DisposeAsync();
            await using var next = await coordinator.AcquireAsync($"lock {number}");
            Assert.True(next.Token.Number > first.Token.Number);
        }
    }

    [Fact]
    public async Task Without_self_healing_the_nodes_of_a_dissolved_team_take_the_places_of_drained_ones()
    {
        await using var nodes = new GrowingNodes(6);
        var registers = await CreateAsync(nodes, members: 6, "init --teams 2");
        await nodes.RunAsync("cluster auto off");
        var drain = $"cluster drain {nodes.Addresses[1]} {nodes.Addresses[4]} {nodes.Addresses[5]}";

        var preview = await nodes.RunAsync($"{drain} --dry-run");
        await nodes.RunAsync(drain);
        foreach (var node in (int[])[1, 2, 4, 5]) // Without node 2, each quorum needs node 3.
        {
            await nodes.Silos[node].KillAsync();
        }

        Assert.Contains($"{nodes.Addresses[3]} would become a spare", preview, StringComparison.Ordinal);
        await AssertFilledAsync(registers, "kept");
    }

    [Fact]
    public async Task What_is_wrong_is_named_and_nothing_changes()
    {
        await using var nodes = new GrowingNodes(3);
        await nodes.StartAsync(3);
        Assert.Contains("3 nodes cannot form 2 shards", await nodes.RunAsync("init --teams 2", exitCode: 1));
        await nodes.CreateAsync(3);
        (string Command, int ExitCode, string Message)[] wrong =
        [
            ("grow", 2, "0 spares are ready, but 3 are needed"),
            ("grow --to 7", 2, "Use 6 or 9"),
            ("grow --to 2", 2, "'caspaxos cluster drain' removes nodes"),
            ("grow --to 6 --wait 0", 9, "0 spares are ready"),
            ("grow --rate 0", 1, "--rate is 0"),
            ("drain", 1, "Name the nodes"),
            ("drain node3", 1, "an address like http://node3:7070"),
            ("drain http://127.0.0.1:1", 2, "is neither a member nor a spare"),
            ("drain --team 4", 2, "has no shard 4"),
            ($"drain {nodes.Addresses[2]}", 2, "Shard 0 keeps its 3 members"),
            ("auto off --grow", 1, "auto on --grow"),
        ];

        foreach (var (command, exitCode, message) in wrong)
        {
            Assert.Contains(message, await nodes.RunAsync($"cluster {command}", exitCode), StringComparison.Ordinal);
        }

        Assert.Contains("epoch 1;", await nodes.RunAsync("cluster show"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_team_without_a_quorum_stops_only_its_keys_and_heals_when_it_has_one_again()
    {
        await using var nodes = new GrowingNodes(7, Quick(("CasPaxos:Cluster:ReplaceAfter", "00:00:20")));
        var registers = await CreateAsync(nodes, members: 6, "init --teams 2");
        await nodes.Silos[4].KillAsync();
        await nodes.Silos[5].KillAsync();

        await nodes.RunAsync("put kept/001 kept"); // This key belongs to team 0, and the next to team 1.
        var failed = await nodes.RunAsync("get kept/000 --timeout 10", exitCode: 4);
        var status = await nodes.RunAsync("status", exitCode: 4);
        await nodes.StartAsync(7);
        await nodes.Silos[6].WaitUntilReadyAsync(); // A silo starts, although a team is down.
        await nodes.Silos[4].RestartAsync();
        await Eventually.HoldsAsync(async () => (await nodes.RunAsync("cluster history")).Contains("finished: "));
        await nodes.Silos[3].KillAsync();

        Assert.Contains("shard 1 (replicas 3, 4, 5)", failed, StringComparison.OrdinalIgnoreCase);
        Assert.Matches(@"\n0 +0,1,2 .* yes\s+1 +3,4,5 .* NO", status);
        await AssertFilledAsync(registers, "kept");
    }

    [Fact]
    [Trait("Category", "Release")]
    public async Task The_silos_grow_by_themselves_while_a_giver_and_a_taker_are_killed()
    {
        // The silos roll a hand-over back once a taker is away for ReplaceAfter. A slow restart must not reach that.
        await using var nodes = new GrowingNodes(6, Quick(("CasPaxos:Cluster:ReplaceAfter", "01:00:00")));
        var registers = await CreateAsync(nodes, members: 3);
        var run = new FaultRun(output, [registers], seed: 56);
        await nodes.StartAsync(6);

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("begun", () => nodes.BeginSlowlyAsync("cluster grow --to 6"), 500);
            await run.StepAsync("a giver restarted", nodes.Silos[1].RestartAsync, 500);
            await run.StepAsync("a taker restarted", nodes.Silos[4].RestartAsync, 500);
            await run.StepAsync("taken back", () => nodes.RunAsync("cluster abort"), 500);
            await run.StepAsync("left to the silos", () => nodes.RunAsync("cluster auto on --grow"), 0);
            await run.StepAsync("grown", () => Eventually.HoldsAsync(
                async () => (await nodes.RunAsync("cluster history")).Contains("shard 0 dropped its leftovers")), 500);
        });

        await run.ReadAllAsync();
        run.AssertLinearizable();
        await AssertFilledAsync(registers, "kept");
    }

    [Fact]
    [Trait("Category", "Release")]
    public async Task A_continuous_backup_follows_a_hand_over_and_restores_into_another_number_of_teams()
    {
        var place = _folder.PathOf("place");
        await using (var old = new GrowingNodes(
            6, Quick(("CasPaxos:ContinuousBackup", place), ("CasPaxos:ContinuousBackupInterval", "00:00:01"))))
        {
            var registers = await CreateAsync(old, members: 6, "init --teams 2");
            await old.BeginSlowlyAsync("cluster drain --team 1");
            await FillAsync(registers, "during");
            await BackedUpAsync(old, place, "during");
            await old.RunAsync("cluster resume --rate 10000");
            await FillAsync(registers, "after");
            await BackedUpAsync(old, place, "after");
        }

        await using var next = new GrowingNodes(6);
        await next.CreateAsync(6, $"restore {place} --init --teams 2");

        await AssertFilledAsync(await next.ConnectAsync(), "after");
        var verified = await next.RunAsync("verify --prefix kept/ --rate 200");
        Assert.Matches($"Registers: {Keys.Length}[^0-9](.|\n)*All copies are current", verified);
    }

    [Fact]
    [Trait("Category", "Release")]
    public async Task A_salvage_ignores_leftovers_and_names_a_team_of_which_nothing_is_left()
    {
        await using var nodes = new GrowingNodes(6);
        var registers = await CreateAsync(nodes, members: 3);
        await nodes.StartAsync(6);
        await nodes.RunAsync("cluster auto off");
        await nodes.BeginSlowlyAsync("cluster grow --to 6");
        await nodes.RunAsync("cluster resume --rate 10000");
        await Task.WhenAll(Keys.Select(key => registers.DeleteAsync(key)));
        await nodes.RunAsync("verify --repair");
        await Task.WhenAll(nodes.Silos.Select(silo => silo.KillAsync()));

        var (both, home) = (_folder.PathOf("both"), _folder.PathOf("home"));
        await nodes.RunAsync($"salvage {both} --from {nodes.DataOf(0)} --from {nodes.DataOf(3)}");
        var lacking = await nodes.RunAsync($"salvage {home} --from {nodes.DataOf(0)}", exitCode: 9);

        Assert.Contains("No store of shard 1 was named", lacking, StringComparison.Ordinal);
        Assert.DoesNotContain("kept/", await File.ReadAllTextAsync(both) + await File.ReadAllTextAsync(home));
    }

    [Fact]
    [Trait("Category", "Release")]
    public async Task A_silo_that_goes_on_with_a_hand_over_keeps_the_rate_of_the_last_command()
    {
        await using var nodes = new GrowingNodes(6);
        await CreateAsync(nodes, members: 3);
        await nodes.StartAsync(6);
        await nodes.BeginSlowlyAsync("cluster grow --to 6");
        using var changes = await ChangeWatch.OpenAsync(nodes);

        await using (nodes.StartCommand("cluster grow --to 6 --rate 2"))
        {
            await changes.ReachedAsync(static change => change?.RegistersPerSecond == 2);
        }

        var left = await changes.ReachedAsync(static change => change is not null);
        var later = await changes.ReachedAsync(change => change?.Rewritten > left!.Rewritten + 2);
        Assert.Equal((left!.Id, 2), (later!.Id, later.RegistersPerSecond));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_hand_over_that_the_silos_take_back_and_begin_anew_has_the_rate_of_the_last_command(int rate)
    {
        await using var nodes = new GrowingNodes(6, Quick(("CasPaxos:Cluster:ReplaceAfter", "00:00:20")));
        await CreateAsync(nodes, members: 3);
        await nodes.StartAsync(6);
        using var changes = await ChangeWatch.OpenAsync(nodes);
        await using (nodes.StartCommand("cluster grow --to 6 --rate 1"))
        {
            await changes.ReachedAsync(static change => change?.RegistersPerSecond == 1);
        }

        await nodes.Silos[4].KillAsync();
        await Eventually.HoldsAsync(async () => (await nodes.RunAsync("cluster history")).Contains("taken back"));
        if (rate != 1)
        {
            await nodes.RunAsync($"cluster grow --to 6 --wait 0 --rate {rate}", exitCode: 9);
        }

        await nodes.Silos[4].RestartAsync();

        var next = await changes.ReachedAsync(static change => change is not null);
        Assert.Equal(("self-healing", rate), (next!.By, next.RegistersPerSecond));
    }

    [Theory]
    [InlineData("replace --slot 2 --with NODE3", "grow --to 6", 1)]
    [InlineData("drain NODE2", "drain NODE2", 2)]
    public async Task A_rate_applies_to_a_replacement_under_way_only_if_it_drains_a_node(
        string first, string second, int rate)
    {
        await using var nodes = new GrowingNodes(4);
        await CreateAsync(nodes, members: 3);
        await nodes.StartAsync(4);
        await Eventually.HoldsAsync(
            async () => (await nodes.RunAsync("cluster grow", exitCode: 2)).Contains("1 spare"));
        await nodes.BeginSlowlyAsync(Command(first));
        using var changes = await ChangeWatch.OpenAsync(nodes);

        await using var next = nodes.StartCommand($"{Command(second)} --rate 2");
        await Eventually.HoldsAsync(() => Task.FromResult(next.ReadLog().Contains("copied")));
        var seen = await changes.ReachedAsync(static change => change is not null);

        // The command reports the change before it sets the rate, so let some steps pass.
        var later = await changes.ReachedAsync(change => change?.Rewritten > seen!.Rewritten + 4);
        Assert.Equal(rate, later!.RegistersPerSecond);

        string Command(string text) =>
            $"cluster {text}".Replace("NODE2", nodes.Addresses[2]).Replace("NODE3", nodes.Addresses[3]);
    }

    private static Dictionary<string, string> Quick(params (string, string)[] settings) =>
        FaultCluster.QuickDetection.Concat(settings.ToDictionary()).ToDictionary();

    private static async Task<IRegisterClient> CreateAsync(GrowingNodes nodes, int members, string command = "init")
    {
        await nodes.CreateAsync(members, command);
        var registers = await nodes.ConnectAsync();
        await FillAsync(registers, "kept");
        return registers;
    }

    private static Task BackedUpAsync(GrowingNodes nodes, string place, string value) =>
        Eventually.HoldsAsync(async () =>
    {
        await using var preview = nodes.StartCommand($"import {place} --prefix kept/ --dry-run");
        return await preview.WaitForExitAsync() == 0 && preview.ReadLog().Contains($"{Keys.Length} unchanged")
            && (await nodes.RunAsync($"undo {place} --key {Keys[^1]} --at latest --show")).Contains(value);
    });

    private static Task FillAsync(IRegisterClient registers, string value) => Task.WhenAll(Keys.Select(key =>
        Eventually.HoldsAsync(
            async () => await registers.PutAsync(key, Encoding.UTF8.GetBytes(value)) is Outcome.Applied)));

    private static async Task AssertFilledAsync(IRegisterClient registers, string value)
    {
        var page = await registers.ListAsync(new ListQuery("kept/") { Limit = 1000, WithValues = true });
        Assert.Equal(Keys, page.Registers.Select(register => register.Key));
        Assert.All(page.Registers, one => Assert.Equal(value, Encoding.UTF8.GetString(one.Value.Span)));
    }

    private static async Task WatchAsync(
        Coordinator coordinator, ConcurrentDictionary<RegisterKey, string> seen, CancellationToken stop)
    {
        try
        {
            await foreach (var changed in coordinator.WatchPrefixAsync("kept/", stop).OfType<WatchEvent.Changed>())
            {
                seen[changed.Key] = Encoding.UTF8.GetString(changed.State.Payload.Span);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The test has seen enough.
        }
    }
}
