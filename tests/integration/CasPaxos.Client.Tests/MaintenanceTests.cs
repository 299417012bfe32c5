using System.Runtime.Versioning;
using CasPaxos.Records;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>The tools of an operator, on databases whose tables are changed by hand. No silo runs.</summary>
[Collection(PostgresFixture.Collection)]
[UnsupportedOSPlatform("windows")]
public sealed class MaintenanceTests(PostgresFixture postgres) : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-tools-");

    private IReadOnlyList<PostgresServer> Servers => postgres.Cluster.Servers;

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Each_kind_of_damage_is_reported_as_what_it_is_and_repaired()
    {
        await PutAsync("hit/older");
        await Servers[2].ExecuteAsync("CREATE TABLE kept AS SELECT * FROM caspaxos.register WHERE key = 'hit/older'");
        await PutAsync("hit/deleted", "hit/flipped", "hit/older", "hit/twice");
        var before = await postgres.RunAsync("list", "--prefix", "hit/");
        await Servers[0].ExecuteAsync(
            "UPDATE caspaxos.register SET value = set_byte(value, length(value) - 1, 0) WHERE key = 'hit/flipped'");
        await Servers[2].ExecuteAsync("""
            BEGIN; SET LOCAL caspaxos.erasing = 'yes';
            DELETE FROM caspaxos.register WHERE key IN ('hit/deleted', 'hit/older');
            INSERT INTO caspaxos.register SELECT * FROM kept; COMMIT
            """);
        await ContradictAsync(slot: 1, "hit/twice");

        var found = await postgres.RunAsync("verify", "--prefix", "hit/", "--repair", "--dry-run");
        var inspected = await postgres.RunAsync("inspect", "hit/older");
        var repaired = await postgres.RunAsync("verify", "--prefix", "hit/", "--repair", "--json");

        Assert.Equal((9, 9, 0), (found.ExitCode, inspected.ExitCode, repaired.ExitCode));
        Assert.StartsWith(
            "missing\treplica 2\thit/deleted\ndamaged\treplica 0\thit/flipped\nbehind\treplica 2\thit/older\n" +
            "contradictory\treplica 1\thit/twice\nREPLICA",
            found.Text);
        Assert.Matches(@"Not all replicas agree(.|\n)*\n1 +current .*\n2 +behind ", inspected.Text);
        Assert.Equal(4, repaired.Json.GetProperty("findings").GetArrayLength());
        Assert.Equal(before.Text, (await postgres.RunAsync("list", "--prefix", "hit/")).Text);
        Assert.Single((await Task.WhenAll(Servers.Select(server => server.ExecuteAsync(
            "SELECT md5(string_agg(value, '' ORDER BY key)) FROM caspaxos.register WHERE key LIKE 'hit/%'"))))
            .Distinct());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_export_that_was_interrupted_in_a_line_is_resumed_and_packed()
    {
        await PutAsync([.. Enumerable.Range(0, 300).Select(number => $"resumed/{number}")]);
        var file = Path.Combine(_folder.FullName, "a.jsonl.gz");
        string[] export = ["export", file, "--prefix", "resumed/"];
        using var slow = CliProcess.Start([.. export, "--rate", "2", .. postgres.Direct]);
        await slow.SaidAsync("registers exported");
        slow.Interrupt();
        var interrupted = await slow.EndAsync();
        await File.AppendAllTextAsync($"{file}.partial", "{\"key\":\"res");
        await PutAsync("resumed/0"); // The file has it already, so it is not read again.

        var other = await postgres.RunAsync("export", file, "--resume");
        var resumed = await postgres.RunAsync([.. export, "--resume"]);
        var again = await postgres.RunAsync(export);
        var compared = await postgres.RunAsync("import", file, "--dry-run");

        Assert.Equal(
            [130, 1, 0, 1, 9], new[] { interrupted, other, resumed, again, compared }.Select(one => one.ExitCode));
        Assert.Contains("--resume", interrupted.Errors);
        Assert.Matches("^conflict\tresumed/0\n(.|\n)* 299 unchanged", compared.Text);
        Assert.Equal([file], Directory.GetFiles(_folder.FullName));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    [Fact]
    public async Task An_export_without_room_leaves_no_file_that_looks_complete()
    {
        await PutAsync([.. Enumerable.Range(0, 50).Select(number => $"full/{number}")]);
        var file = Path.Combine(_folder.FullName, "a.jsonl");

        var full = await CliProcess.ShellAsync(
            "trap '' XFSZ; ulimit -f 2; DOTNET_EnableWriteXorExecute=0 exec \"$@\"",
            ["export", file, "--prefix", "full/", .. postgres.Direct]);
        var imported = await postgres.RunAsync("import", $"{file}.partial");

        Assert.Equal((6, 1, false), (full.ExitCode, imported.ExitCode, File.Exists(file)));
        Assert.Contains("--resume", full.Errors);
        Assert.Contains("without a trailer", imported.Errors);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_salvage_takes_what_the_survivors_hold_and_is_imported_only_on_request()
    {
        await PutAsync("saved/a", "saved/b");
        await Servers[0].ExecuteAsync("UPDATE caspaxos.register SET value = value || 'x' WHERE key = 'saved/a'");
        var (one, two) = (Path.Combine(_folder.FullName, "one"), Path.Combine(_folder.FullName, "two"));
        string[] first = ["--prefix", "saved/", "--from", Servers[0].ConnectionString()];

        var alone = await CliProcess.RunAsync(["salvage", one, "--json", .. first]);
        var both = await CliProcess.RunAsync(["salvage", two, .. first, "--from", Servers[1].ConnectionString()]);
        var refused = await postgres.RunAsync("import", two);
        var accepted = await postgres.RunAsync("import", two, "--accept-loss", "--dry-run");

        Assert.Equal((9, "1", "1"), (alone.ExitCode, alone.Field("registers"), alone.Field("unreadable")));
        Assert.Equal((0, 2), (both.ExitCode, refused.ExitCode));
        Assert.Contains("NOT AGREED", both.Text);
        Assert.Contains("2 unchanged", accepted.Text);
    }

    [Fact]
    public async Task A_slow_disk_and_a_closed_port_fail_the_check()
    {
        var check = await CliProcess.RunAsync(
        [
            "check", "perf", "--directory", _folder.FullName, "--allow-any-file-system", "--seconds", "0.1",
            "--sync-ms", "-1", "--peer", $"127.0.0.1:{FreePorts.Next()}",
        ]);

        Assert.Equal(9, check.ExitCode);
        Assert.Matches("FAIL +sync .*\nFAIL +round trip ", check.Text);
        Assert.Matches("An uncached read takes .* and 16 readers get [1-9]", check.Text);
        Assert.Empty(_folder.GetFiles());
    }

    /// <summary>Writes new values, and waits until all slots have them.</summary>
    private async Task PutAsync(params string[] keys)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var (cluster, known) = (postgres.Cluster.Cluster, postgres.Cluster.Cluster.Configuration);
        var client = new RegisterClient(
            new Configuration(known.ClusterId, known.Epoch, known.Members, prepareQuorum: 3, acceptQuorum: 3),
            cluster.Acceptors,
            options: new() { Timeout = TimeSpan.FromMinutes(1) });
        await Task.WhenAll(keys.Select(key => client.Register<Guid>(new RegisterKey(key)).WriteAsync(Guid.NewGuid())));
    }

    /// <summary>
    /// Gives a row another value with correct checksums, as a proposer does that uses a ballot twice.
    /// </summary>
    private async Task ContradictAsync(int slot, string key)
    {
        var request = new ScanRequest(Epoch: 1, key, After: null, Limit: 1) { WithValues = true };
        var row = (await postgres.Cluster.Cluster.Acceptors[slot].ScanAsync(request, default)).Rows[0];
        var value = row.Value.ToArray();
        value[^1]++;
        new ValueChecksum(row.Key).Write(value, row.AcceptedBallot);
        await Servers[slot].ExecuteAsync(
            $"UPDATE caspaxos.register SET value = '\\x{Convert.ToHexString(value)}' WHERE key = '{key}'");
    }
}
