using System.CommandLine;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The campaign <c>upgrade</c>.</summary>
internal static class UpgradeCommand
{
    public static Command Create(Option<int> seed)
    {
        var nodes = new Option<bool>("--only-nodes") { Description = "Leaves PostgreSQL out." };
        var command = new Command(
            "upgrade",
            "Upgrades a cluster of the latest release to this version and back, silo by silo, under load. It does " +
            "this on nodes and on PostgreSQL.")
        {
            seed, nodes,
        };
        command.SetAction(async parsed =>
        {
            await RunAsync(StoreKind.Embedded, parsed.GetValue(seed));
            if (!parsed.GetValue(nodes))
            {
                await RunAsync(StoreKind.Postgres, parsed.GetValue(seed));
            }
        });
        return command;
    }

    private static async Task RunAsync(StoreKind kind, int seed)
    {
        var release = Baseline.Releases.First();
        Console.WriteLine($"== {kind}, from {release.Commit}, seed {seed}");
        await using var run = new UpgradeRun(kind, seed);
        await run.RollAsync(release);
    }
}
