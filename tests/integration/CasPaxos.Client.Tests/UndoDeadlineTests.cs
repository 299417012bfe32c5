using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>An undo restores the deadline of a register, or its absence (rule E9).</summary>
[Trait("Category", "Slow")]
public sealed class UndoDeadlineTests
{
    [Fact]
    public async Task An_undo_removes_a_deadline_that_a_write_of_the_same_value_has_added_and_its_file_brings_it_back()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var databases = await PostgresTestCluster.ShareAsync();
        using var folder = new TemporaryFolder("undo-deadline");
        var (backup, saved) = (folder.PathOf("backup.jsonl"), folder.PathOf("saved.jsonl"));
        await RunAsync("put", "name", "ada");
        await RunAsync("backup", backup);
        await RunAsync("put", "name", "ada", "--ttl", "1h");

        await RunAsync("undo", backup, "--key", "name", "--apply", "--save", saved);
        var undone = await RunAsync("get", "name", "--json");
        await RunAsync("undo", saved, "--key", "name", "--apply", "--save", folder.PathOf("again.jsonl"));
        var redone = await RunAsync("get", "name", "--json");

        Assert.False(undone.Json.TryGetProperty("ttlSeconds", out _));
        Assert.InRange(redone.Json.GetProperty("ttlSeconds").GetInt32(), 3000, 3600);

        async Task<CliResult> RunAsync(params string[] arguments)
        {
            var result = await Cli.RunAsync(
                [.. arguments, "--allow-shared-server", "--direct", string.Join('|', databases.ConnectionStrings)]);
            Assert.True(result.ExitCode == 0, result.ToString());
            return result;
        }
    }
}
