using System.Runtime.Versioning;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>Follows the guide to regions as a new user. Only the ports differ from the page.</summary>
[Collection(CommandTests.OneAtATime)]
[UnsupportedOSPlatform("windows")]
public sealed class RegionsPageTests(ITestOutputHelper output)
{
    internal const string Page = "docs/regions.md";

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Each_till_runs_in_its_region_and_that_of_a_lost_region_moves_with_its_sales()
    {
        await using var shell = await NewUser.OpenShellAsync();
        var node = shell.Scope.NextPorts(30) / 10;
        var (silo, gateway) = (node + 1, node + 2);
        var blocks = Manual.Today.BlocksOf(Page).Select(block => block.Text.Replace(":707", $":{node}")
            .Replace("SiloPort=1111", $"SiloPort={silo}").Replace("GatewayPort=3000", $"GatewayPort={gateway}"))
            .ToList();
        Assert.Equal(2, blocks.Count);
        await shell.SucceedAsync("""
            dotnet nuget add source ~/caspaxos-feed && dotnet tool install --global CasPaxos.Client
            export PATH="$PATH:$HOME/.dotnet/tools"
            dotnet new console -o Tills --no-restore && cd Tills
            dotnet add package CasPaxos.Orleans.Nodes
            """);
        await File.WriteAllTextAsync(
            Path.Combine(shell.Folder.FullName, "Tills", "Program.cs"),
            Manual.Today.Programs.Single(program => program.Name == $"{Page} 1").Text);

        await shell.SucceedAsync(blocks[0]);
        var status = $"caspaxos status --nodes http://127.0.0.1:{node}0 --secret-file client-secret";
        await Eventually.ReachedAsync(
            async () => (await shell.RunAsync($"{status} --cluster-id default --service-id default")).Printed,
            shown => shown.Split(' ').Count(word => word == "Active") == 3);
        var printed = await shell.SucceedAsync(blocks[1]);

        output.WriteLine(printed);
        Assert.Matches("(?s)sale 1 in west.*sale 1 in east.*sale 2 in east.*sale 2 in (middle|east)", printed);
    }
}
