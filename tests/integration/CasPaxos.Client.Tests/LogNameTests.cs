using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>The commands take the name of a log as they print it.</summary>
[Collection(PostgresFixture.Collection)]
public sealed class LogNameTests(PostgresFixture postgres)
{
    [Fact]
    public async Task A_name_with_a_tab_is_not_taken_for_one_with_a_backslash()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await postgres.RunAsync("log", "append", "printed/a\tb", "tab");
        await postgres.RunAsync("log", "append", @"printed/a\tb", "backslash");

        var listed = await postgres.RunAsync("log", "list", "--prefix", "printed/");

        var names = listed.Text.Split('\n')[1..^1].Select(static line => line.Split(' ')[0]);
        var read = await Task.WhenAll(names.Select(name => postgres.RunAsync("log", "read", name, "--raw")));
        Assert.Equal(["backslash", "tab"], read.Select(static one => one.Text).Order());
    }
}
