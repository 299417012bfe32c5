using System.Globalization;
using System.Net;
using CasPaxos.Orleans;
using CasPaxos.Registers;
using CasPaxos.Sqlite;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using static CasPaxos.Client.Tests.TestNode;

namespace CasPaxos.Client.Tests;

/// <summary><c>caspaxos cluster</c> on nodes in this process, while a silo uses the registers.</summary>
public sealed class ClusterCommandTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-cluster-");
    private readonly string[] _nodes = [.. Enumerable.Range(0, 4).Select(_ => $"http://127.0.0.1:{FreePorts.Next()}")];
    private readonly List<IHost> _hosts = [];

    public async ValueTask InitializeAsync()
    {
        var first = NewHost(0);
        await first.Services.InitializeCasPaxosAsync();
        await first.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        // The first node is the last member. Without a quorum, the others would take two minutes to stop.
        foreach (var host in Enumerable.Reverse(_hosts))
        {
            await host.StopAsync();
            host.Dispose();
        }

        _folder.Delete(recursive: true);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Members_are_added_replaced_and_removed_and_no_operation_fails()
    {
        var registers = _hosts[0].Services.GetRequiredService<IRegisterClient>();
        using var stop = new CancellationTokenSource();
        var counting = CountAsync(registers, stop.Token);

        // New nodes wait for their cluster. They serve their empty stores meanwhile.
        var starting = await BeginNodesAsync(1, 2, 3);
        var dryRun = await RunAsync("add", "--with", _nodes[1], "--dry-run");
        var before = await RunAsync("show");
        var second = await RunAsync("add", "--with", _nodes[1]);
        var third = await RunAsync("add", "--with", _nodes[2]);
        var again = await RunAsync("add", "--with", _nodes[2]);
        var replaced = await RunAsync("replace", "--slot", "1", "--with", _nodes[3]);
        var quorums = await RunAsync("quorums", "--prepare", "3", "--accept", "1");
        var impossible = await RunAsync("quorums", "--prepare", "1", "--accept", "1");
        await Task.WhenAll(starting);
        var grains = _hosts[0].Services.GetRequiredService<IGrainFactory>();
        var status = await ((GrainRegisterClient)grains.GetRegisterClient()).StatusAsync();
        var removed = await RunAsync("remove", "--slot", "2");
        var last = await RunAsync("remove", "--slot", "3");
        await stop.CancelAsync();
        var counted = await counting;

        foreach (var done in new[] { dryRun, before, second, third, replaced, quorums, removed, last })
        {
            Assert.True(done.ExitCode == 0, done.ToString());
        }

        Assert.Contains("epoch 1;", before.Text, StringComparison.Ordinal);
        Assert.True(again.ExitCode == 2, again.ToString());
        Assert.Contains("already holds an acceptor", again.Errors, StringComparison.Ordinal);
        Assert.True(impossible.ExitCode == 2, impossible.ToString());
        Assert.Contains("prepare needs 3, accept 1 of 3", quorums.Text, StringComparison.Ordinal);
        Assert.Equal([0, 2, 3, null], status.Silos.Select(silo => silo.Slot).Order(Comparer<int?>.Create(
            static (one, other) => (one ?? int.MaxValue).CompareTo(other ?? int.MaxValue))));
        Assert.Contains("prepare needs 2, accept 2 of 2", removed.Text, StringComparison.Ordinal);
        Assert.Contains($"0        {_nodes[0]}", removed.Text, StringComparison.Ordinal);
        Assert.Contains($"3        {_nodes[3]}", removed.Text, StringComparison.Ordinal);
        Assert.Contains("prepare needs 1, accept 1 of 1", last.Text, StringComparison.Ordinal);
        var total = Assert.IsType<Outcome.Applied>(await registers.GetAsync(new RegisterKey("count")));
        Assert.Equal(counted, long.Parse(total.Current.Payload.Span, CultureInfo.InvariantCulture));
        Assert.True(counted > 0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_that_lost_its_file_joins_again_under_its_old_address()
    {
        var starting = await BeginNodesAsync(1, 2);
        await RunAsync("add", "--with", _nodes[1], "--ignore-silos");
        await RunAsync("add", "--with", _nodes[2], "--ignore-silos");
        await Task.WhenAll(starting);
        var registers = _hosts[0].Services.GetRequiredService<IRegisterClient>();
        Assert.IsType<Outcome.Applied>(await registers.PutAsync(new RegisterKey("kept"), "v"u8.ToArray()));

        await _hosts[2].StopAsync();
        _hosts[2].Dispose();
        _hosts.RemoveAt(2);
        Directory.Delete(Path.Combine(_folder.FullName, "2"), recursive: true);
        var again = await BeginNodesAsync(2);
        var replaced = await RunAsync("replace", "--slot", "2", "--with", _nodes[2]);
        var status = await RunAnyAsync("status");
        await again[0];
        await _hosts[1].StopAsync(); // The others are a majority only with the new store.
        var read = await registers.GetAsync(new RegisterKey("kept"));
        var removed = await RunAsync("remove", "--slot", "1", "--allow-degraded");
        var last = await RunAsync("remove", "--slot", "3");

        Assert.True(replaced.ExitCode == 0, replaced.ToString());
        Assert.Contains($"3        {_nodes[2]}", replaced.Text, StringComparison.Ordinal);
        Assert.Matches(@"WHOLE AS OF(.|\n)*\n3 .* \d\d:\d\d:\d\dZ", status.Text);
        Assert.True(read is Outcome.Applied { Current.Exists: true }, read.ToString());
        Assert.True(removed.ExitCode == 0, removed.ToString());
        Assert.True(last.ExitCode == 0, last.ToString());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_that_has_joined_stays_whole_after_it_gets_another_address()
    {
        var starting = await BeginNodesAsync(1, 2);
        await RunAsync("add", "--with", _nodes[1], "--ignore-silos");
        await RunAsync("add", "--with", _nodes[2], "--ignore-silos");
        await Task.WhenAll(starting);
        var client = (GrainRegisterClient)_hosts[0].Services.GetRequiredService<IGrainFactory>().GetRegisterClient();

        var moved = await RunAsync("readdress", "--slot", "2", "--to", _nodes[2].Replace("127.0.0.1", "localhost"));
        var after = DateTimeOffset.UtcNow;

        Assert.True(moved.ExitCode == 0, moved.ToString());
        await Eventually.ReachedAsync(
            () => client.StatusAsync(), status => status.Slots.All(slot => slot.Store?.WholeAsOf > after));
        CliResult[] removals = [await RunAsync("remove", "--slot", "1"), await RunAsync("remove", "--slot", "2")];
        Assert.All(removals, done => Assert.True(done.ExitCode == 0, done.ToString()));
    }

    // Rule M15
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_damaged_row_stops_the_replacement_of_a_lost_node_until_the_operator_accepts_the_loss()
    {
        var starting = await BeginNodesAsync(1, 2, 3);
        await RunAsync("add", "--with", _nodes[1], "--ignore-silos");
        await RunAsync("add", "--with", _nodes[2], "--ignore-silos");
        await Task.WhenAll(starting[..2]);
        var file = new SqliteAcceptorOptions { Path = Path.Combine(_folder.FullName, "1", "registers.db") };
        await SharedStore.UseAsync(file, store => store.WriteAsync(session =>
        {
            session.Connection.Execute(
                "INSERT INTO register VALUES (CAST('hit' AS BLOB), 0, zeroblob(16), 0, zeroblob(16), x'', 0)");
            return true;
        }));
        var (registers, key) = (_hosts[0].Services.GetRequiredService<IRegisterClient>(), new RegisterKey("hit"));
        var written = Assert.IsType<Outcome.Applied>(await registers.PutAsync(key, "v"u8.ToArray()));
        var verified = await RunAnyAsync("verify", "--repair");
        var inUse = await RunAnyAsync("salvage", $"{file.Path}.saved", "--from", file.Path);
        await _hosts[2].StopAsync();

        var stopped = await RunAsync("replace", "--slot", "2", "--with", _nodes[3]);
        var resumed = await RunAsync("resume", "--accept-loss");
        Assert.True(resumed.ExitCode == 0, resumed.ToString());
        await starting[2];
        CliResult[] removals = [await RunAsync("remove", "--slot", "1"), await RunAsync("remove", "--slot", "3")];

        Assert.Matches("lost\treplica 1\thit\n(.|\n)*Replace the replica", verified.Text);
        Assert.Contains("must be stopped", inUse.Errors, StringComparison.Ordinal);
        Assert.True(stopped.ExitCode == 4, stopped.ToString());
        Assert.Matches("'hit' is damaged.*--accept-loss", stopped.Errors);
        Assert.All(removals, done => Assert.True(done.ExitCode == 0, done.ToString()));
        Assert.Contains("'hit' may lose its latest changes", resumed.Text, StringComparison.Ordinal);
        var kept = Assert.IsType<Outcome.Applied>(await registers.GetAsync(key));
        Assert.Equal("v"u8, kept.Current.Payload.Span);
        Assert.True(kept.ETag.Version > written.ETag.Version);
        Assert.Contains("rests, because of: accepted loss", (await RunAnyAsync("parts", "status")).Text);
        Assert.Contains("works again", (await RunAnyAsync("parts", "resume")).Text);
        Assert.Contains("The collector works.", (await RunAnyAsync("parts", "status")).Text);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task What_is_wrong_is_named_and_nothing_changes()
    {
        var dead = $"http://127.0.0.1:{FreePorts.Next()}";
        (string[] Arguments, int ExitCode, string Message)[] wrong =
        [
            (["replace", "--slot", "0"], 1, "--with is missing"),
            (["move-to", "postgres", "--slot", "0", "--with", dead], 1, "must be a connection string"),
            (["add", "--with", dead.Replace("http", "htp")], 1, "begins with http:// or https://"),
            (["add", "--with", dead], 2, "does not answer"),
            (["add", "--with", _nodes[0]], 2, "already holds an acceptor"),
            (["remove", "--slot", "5"], 2, "no replica 5"),
            (["remove", "--replica", dead], 2, $"no replica at '{dead}'. It has replica 0 at {_nodes[0]}."),
            (["remove", "--replica", _nodes[0]], 2, "1 to 9 replicas, not 0"),
            (["add", "--with", dead, "--rate", "0"], 1, "--rate is 0"),
            (["quorums", "--if-epoch", "7"], 2, "in epoch 1, not 7"),
            (["show", "--expect-cluster", $"{Guid.NewGuid()}"], 6, "No listed store knows cluster"),
            (["abort"], 2, "No change is under way"),
            (["auto", "pause"], 1, "--for is missing"),
            (["auto", "pause", "--for", "2"], 1, "--for is '2', but must be a time with a unit"),
            (["auto", "pause", "--for", "8d"], 1, "at most 7 days"),
            (["auto", "off", "--for", "2h"], 1, "--for belongs to"),
        ];

        foreach (var (arguments, exitCode, message) in wrong)
        {
            var refused = await RunAsync(arguments);
            Assert.True(refused.ExitCode == exitCode, $"{string.Join(' ', arguments)}: {refused}");
            Assert.Contains(message, refused.Errors, StringComparison.Ordinal);
        }

        var moved = await RunAsync("readdress", "--slot", "0", "--to", _nodes[0].Replace("127.0.0.1", "localhost"));
        Assert.True(moved.ExitCode == 0, moved.ToString());
        Assert.Contains("epoch 2;", moved.Text, StringComparison.Ordinal);
        Assert.Contains("http://localhost:", moved.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_change_that_was_only_begun_is_watched_until_it_ends_and_is_then_in_the_history()
    {
        var begun = await RunAsync("quorums", "--detach", "--ignore-silos", "--reason", "ticket 7", "--json");
        var watching = RunAsync("watch");
        await RunAsync("resume");

        Assert.Contains("\"registers\":0,\"total\":", begun.Text, StringComparison.Ordinal);
        Assert.Contains("epoch 3;", (await watching).Text, StringComparison.Ordinal);
        Assert.Matches(@"\n2 .* begun: .* ticket 7\s+3 .* finished: ", (await RunAsync("history")).Text);
    }

    [Fact]
    public async Task A_terminal_shows_the_reason_of_an_operator_as_it_was_typed()
    {
        const string Reason = "the team asked for a slot";
        var secret = Path.Combine(_folder.FullName, "secret");
        await File.WriteAllTextAsync(secret, ClusterSecret);
        await RunAsync("quorums", "--ignore-silos", "--reason", Reason);

        var shown = await CliProcess.OnTerminalAsync(
            "cluster", "history", "--direct", _nodes[0], "--secret-file", secret);

        Assert.Contains(Reason, shown.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_cluster_heals_itself_until_an_operator_pauses_that_or_turns_it_off()
    {
        var (shown, paused) = (await RunAsync("auto"), await RunAsync("auto", "pause", "--for", "2 hours"));
        var off = await RunAsync("auto", "off", "--json");

        Assert.Matches(
            $@"^Self-healing is on\.\s+ADDRESS.*\s+{_nodes[0]} +replica 0 +serves .*\s+No spare", shown.Text);
        Assert.StartsWith("Self-healing is paused until 2", paused.Text, StringComparison.Ordinal);
        Assert.Contains("\"role\":\"slot 0\"", off.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("place", off.Text, StringComparison.Ordinal);
        Assert.Contains("\"on\":false,\"pausedUntil\":null", off.Text, StringComparison.Ordinal);
        Assert.Matches(@"self-healing paused until .*\s+1 .* turned off", (await RunAsync("history")).Text);
    }

    private static async Task<long> CountAsync(IRegisterClient registers, CancellationToken stop)
    {
        long counted = 0;
        for (; !stop.IsCancellationRequested; counted++)
        {
            var outcome = await registers.IncrementAsync(new RegisterKey("count"));
            Assert.True(outcome is Outcome.Applied, outcome.ToString());
        }

        return counted;
    }

    /// <returns>The starts, each of which ends when its node has become a member.</returns>
    private async Task<List<Task>> BeginNodesAsync(params int[] nodes)
    {
        var starting = nodes.Select(node => NewHost(node).StartAsync()).ToList();
        await WaitUntilListeningAsync([.. nodes.Select(node => _nodes[node])]);
        return starting;
    }

    private IHost NewHost(int node)
    {
        var folder = Path.Combine(_folder.FullName, $"{node}");
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), FreePorts.Next())
            .UseTestNode(_nodes[node], folder, node > 0 ? [_nodes[0], _nodes[node]] : []));
        _hosts.Add(builder.Build());
        return _hosts[^1];
    }

    private Task<CliResult> RunAsync(params string[] arguments) => RunAnyAsync(["cluster", .. arguments]);

    private Task<CliResult> RunAnyAsync(params string[] arguments) =>
        TestNode.RunAsync(ClusterSecret, [.. arguments, "--direct", _nodes[0], "--allow-shared-server"]);
}
