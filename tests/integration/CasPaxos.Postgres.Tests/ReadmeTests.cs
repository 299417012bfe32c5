using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Postgres.Tests;

/// <summary>The sample in docs/reference/registers.md compiles and works as described.</summary>
public sealed class ReadmeTests
{
    [Fact]
    public async Task The_sample_of_the_readme_runs()
    {
        await using var databases = await ClusterTests.ShareAsync();
        var connectionStrings = databases.ConnectionStrings;

        // <sample>
        await using var cluster = await PostgresCluster.OpenAsync(connectionStrings);
        var client = new RegisterClient(cluster.Configuration, cluster.Acceptors);

        var basket = client.Register<string[]>(new RegisterKey("basket/ada"));
        await basket.WriteAsync(["apples"]);
        var seen = await basket.ReadAsync();
        var attempt = await basket.TryWriteAsync([.. seen.Value!, "pears"], expected: seen.ETag);
        Console.WriteLine(attempt.Applied ? "added" : "somebody else changed it: " + attempt.Current.ETag);

        var visits = await client.IncrementAsync(new RegisterKey("visits"));
        if (visits is not Outcome.Applied) // A failure is an outcome here, and no exception.
        {
            throw new InvalidOperationException($"The visit may not be counted: {visits}");
        }

        // </sample>
        Assert.True(attempt.Applied);
        Assert.Equal(["apples", "pears"], (await basket.ReadAsync()).Value!);
    }

    [Fact]
    public void The_readme_shows_this_very_sample()
    {
        var source = File.ReadAllText(
            Checkout.PathOf("tests", "integration", "CasPaxos.Postgres.Tests", "ReadmeTests.cs"));
        var readme = File.ReadAllText(Checkout.PathOf("docs", "reference", "registers.md"));
        var sample = Between(source, "// <sample>\n", "        // </sample>")
            .Replace("\n        ", "\n", StringComparison.Ordinal);

        Assert.Equal(sample.Trim(), Between(readme, "<!-- sample -->\n```csharp\n", "```").Trim());
    }

    private static string Between(string text, string begin, string end)
    {
        var from = text.IndexOf(begin, StringComparison.Ordinal) + begin.Length;
        return text[from..text.IndexOf(end, from, StringComparison.Ordinal)];
    }
}
