using CasPaxos.Orleans;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>The commands through a silo that has access rules.</summary>
[Collection(PostgresFixture.Collection)]
[Trait("Category", "Slow")]
public sealed class TokenTests(PostgresFixture postgres) : IDisposable
{
    private const string Writer = "writer-0123456789abcdef0123456789abcdef";
    private const string Operator = "operator-0123456789abcdef0123456789abcdef";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-token-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_token_comes_from_a_file_or_the_environment_and_opens_what_its_rule_says()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var silo = await TestSilo.StartAsync(postgres.Cluster.ConnectionStrings, builder =>
            builder.AddCasPaxos(options =>
            {
                options.Access.Add(
                    new() { Name = "writer", Token = Writer, Prefix = "t/", Rights = AccessRights.Write });
                options.Access.Add(new() { Name = "operator", Token = Operator, Rights = AccessRights.Admin });
            }));
        var file = Path.Combine(_folder.FullName, "token");
        await File.WriteAllTextAsync(file, Writer + "\n");

        var stranger = await silo.RunAsync("put", "t/a", "v");
        var put = await silo.RunAsync("put", "t/a", "v", "--token-file", file);
        var elsewhere = await silo.RunAsync("put", "u/a", "v", "--token-file", file);
        var got = await RunAsync(silo, new() { ["CASPAXOS_TOKEN"] = Writer }, "get", "t/a");
        var named = await RunAsync(silo, new() { ["CASPAXOS_TOKEN_FILE"] = file }, "get", "t/a");
        var some = await silo.RunAsync("status", "--token-file", file);
        var all = await RunAsync(silo, new() { ["CASPAXOS_TOKEN"] = Operator }, "status");
        var missing = await silo.RunAsync("get", "t/a", "--token-file", file + "-missing");

        Assert.True((stranger.ExitCode, elsewhere.ExitCode) == (7, 7), $"{stranger} {elsewhere}");
        Assert.Contains("neither a token", stranger.Errors);
        Assert.Contains("'writer' has no right to", elsewhere.Errors);
        Assert.True(put.ExitCode == 0, put.ToString());
        Assert.Equal(("v", "v"), (got.Text, named.Text));
        Assert.Contains("right Admin", some.Text);
        Assert.DoesNotContain("127.0.0.1", some.Text);
        Assert.Contains("S127.0.0.1:", all.Text);
        Assert.Equal(1, missing.ExitCode);
        Assert.Contains("cannot be read", missing.Errors);
    }

    private static Task<CliResult> RunAsync(
        TestSilo silo, Dictionary<string, string> variables, params string[] arguments) =>
        Cli.RunAsync([.. arguments, "--gateway", silo.Gateway], variables: variables);
}
