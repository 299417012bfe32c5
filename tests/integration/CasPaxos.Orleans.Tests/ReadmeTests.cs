using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Tests;

/// <summary>The samples in docs/registers.md and its reference page compile and run.</summary>
public sealed class ReadmeTests
{
    [Fact]
    public async Task The_samples_of_the_readme_run()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.StartAsync(
            server: new PostgresServerOptions { InMemory = true });
        await using var cluster =
            await StorageSlotHost.StartAsync(1, (silo, _) => AddTo(silo, postgres.ConnectionStrings));

        Assert.True(await UseAsync(cluster.Client));
        Assert.True(await ExpireAsync(cluster.Client));
    }

    [Fact]
    public void The_readme_shows_these_very_samples()
    {
        var readme = File.ReadAllText(Checkout.PathOf("docs", "registers.md"))
            + File.ReadAllText(Checkout.PathOf("docs", "reference", "databases.md"));
        var source = File.ReadAllText(
            Checkout.PathOf("tests", "integration", "CasPaxos.Orleans.Tests", "ReadmeTests.cs"));

        foreach (var sample in (string[])["silo sample", "grain sample", "expiry sample", "prefix sample"])
        {
            var lines = Between(source, $"// <{sample}>\n", $"        // </{sample}>").Split('\n')
                .Select(line => line.Length > 8 ? line[8..] : line.Trim());
            Assert.Equal(
                string.Join('\n', lines).Trim(), Between(readme, $"<!-- {sample} -->\n```csharp\n", "```").Trim());
        }
    }

    private static void AddTo(ISiloBuilder siloBuilder, IReadOnlyList<string> connectionStrings)
    {
        // <silo sample>
        siloBuilder.AddCasPaxos(options =>
        {
            foreach (var database in connectionStrings) // One for each replica, in the same order on every silo.
            {
                options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = database });
            }

            options.Slot = 0; // The replica whose acceptors belong on this silo: its failure domain.
        });
        // </silo sample>
    }

    private static async Task<bool> UseAsync(IGrainFactory grainFactory)
    {
        // <grain sample>
        var basket = grainFactory.GetRegister<string[]>("basket/ada"); // Or a Guid, or an integer.
        var seen = await basket.ReadAsync();
        var attempt = await basket.TryWriteAsync([.. seen.Value ?? [], "pears"], expected: seen.ETag);
        Console.WriteLine(attempt.Applied ? "added" : "somebody else changed it");

        var visits = await grainFactory.GetRegisterClient().IncrementAsync(new RegisterKey("visits"));
        if (visits is not Outcome.Applied) // A failure is an outcome here, and no exception.
        {
            throw new InvalidOperationException($"The visit may not be counted: {visits}");
        }

        // </grain sample>
        return attempt.Applied;
    }

    private static async Task<bool> ExpireAsync(IGrainFactory grainFactory)
    {
        // <expiry sample>
        var name = grainFactory.GetRegister<string>("names/ada");
        var reserved = await name.WithTimeToLive(TimeSpan.FromMinutes(10)).TryCreateAsync("user 17");
        Console.WriteLine(reserved.Applied ? "reserved" : "taken");

        var expiring = grainFactory.GetRegisterClient().WithTimeToLive(TimeSpan.FromMinutes(2));
        var counted = await expiring.IncrementAsync(new RegisterKey($"rate/ada/{DateTime.UtcNow.Minute}"));
        Console.WriteLine(counted is Outcome.Applied ? "The request is counted." : $"It may not be: {counted}");
        // </expiry sample>

        // <prefix sample>
        var deletion = await grainFactory.GetRegisterClient().DeleteByPrefixAsync("rate/", dryRun: true);
        Console.WriteLine(deletion.IsComplete ? $"{deletion.Deleted} would be deleted." : deletion.Problems[0]);
        // </prefix sample>
        return reserved.Applied && counted is Outcome.Applied && deletion.Deleted == 1;
    }

    private static string Between(string text, string begin, string end)
    {
        var start = text.IndexOf(begin, StringComparison.Ordinal) + begin.Length;
        return text[start..text.IndexOf(end, start, StringComparison.Ordinal)];
    }
}
