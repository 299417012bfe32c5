using System.CommandLine;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The campaign <c>upgrade</c>.</summary>
internal static class UpgradeCommand
{
    public static Command Create(Option<int> seed)
    {
        var protocol = new Option<int?>("--protocol") { Description = "Only the release with this protocol version." };
        var nodes = new Option<bool>("--only-nodes") { Description = "Leaves PostgreSQL out." };
        var command = new Command(
            "upgrade",
            "Upgrades clusters of each release to this version and back, silo by silo, under load. Then checks that " +
            "this version refuses the data of an older, unreleased commit. It does both for nodes and for PostgreSQL.")
        {
            seed, protocol, nodes,
        };
        command.SetAction(async parsed =>
        {
            await RunAsync(StoreKind.Embedded, parsed.GetValue(protocol), parsed.GetValue(seed));
            if (!parsed.GetValue(nodes))
            {
                await RunAsync(StoreKind.Postgres, parsed.GetValue(protocol), parsed.GetValue(seed));
            }
        });
        return command;
    }

    private static async Task RunAsync(StoreKind kind, int? protocol, int seed)
    {
        var releases = Baseline.Releases.Where(one => protocol is null || one.Protocol == protocol).ToList();
        Expect.That(releases.Count > 0, $"no release in baseline.txt has protocol {protocol}");
        foreach (var release in releases)
        {
            Console.WriteLine($"== {kind}, from protocol {release.Protocol}, seed {seed}");
            await using var rolling = new UpgradeRun(kind, "CasPaxos.Orleans.Chaos.dll", seed);
            await rolling.RollAsync(release);
        }

        if (protocol is null)
        {
            await using var refusing = new UpgradeRun(kind, "caspaxos-silo.dll", seed);
            await refusing.RefuseAsync(await Baseline.BuildAsync(Baseline.Refused));
        }
    }
}
