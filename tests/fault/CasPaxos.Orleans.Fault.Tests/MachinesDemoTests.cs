using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>What <c>./demo.sh</c> runs with <c>--machines</c>, <c>--grow</c> and <c>--regions</c>.</summary>
[Collection(FaultCollection.Name)]
public sealed class MachinesDemoTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_application_from_the_packages_keeps_its_data_on_three_machines()
    {
        var reason = await SiloNetwork.SkipReasonAsync();
        Skip.For(reason);

        var (exitCode, printed) = await RunAsync("--machines");

        Assert.Equal(0, exitCode);
        Assert.Contains("30 baskets have apples, pears, plums and their wishes", printed, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Campaign")]
    public async Task An_application_from_the_packages_grows_to_nine_machines_and_back()
    {
        var reason = await SiloNetwork.SkipReasonAsync();
        Skip.For(reason);

        var (exitCode, printed) = await RunAsync("--grow");

        Assert.Equal(0, exitCode);
        Assert.Matches("( +50>33%){6}( +0>33%){3}", printed);
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Campaign")]
    public async Task An_application_from_the_packages_loses_one_of_three_regions_without_harm_to_the_others()
    {
        var reason = await SiloNetwork.SkipReasonAsync();
        Skip.For(reason);

        var (exitCode, printed) = await RunAsync("--regions");

        Assert.Equal(0, exitCode);
        Assert.Matches("regions +pass +The cluster spans regions.* It survives the loss of any one region", printed);
        Assert.Contains("This region has 1 of 3 replicas", printed, StringComparison.Ordinal);
        Assert.Matches("The shop in west: [1-9].*\n.*The shop in middle: 0 of .*\n.*The shop in east: 0 of", printed);
    }

    [Theory]
    [InlineData("--machines")]
    [InlineData("--grow")]
    [InlineData("--regions")]
    public async Task An_option_of_the_other_demonstration_is_refused(string demonstration)
    {
        var (exitCode, printed) = await RunAsync(demonstration, "--store", "postgres");

        Assert.Equal(1, exitCode);
        Assert.Contains($"--store has no meaning with {demonstration}", printed, StringComparison.Ordinal);
    }

    private async Task<(int ExitCode, string Printed)> RunAsync(params string[] arguments)
    {
        using var folder = new TemporaryFolder("caspaxos-demo-");
        await using var demo = new LoggedProcess(
            folder.PathOf("log"),
            ["dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "CasPaxos.Demo.dll"), .. arguments]);
        demo.Start();
        try
        {
            return (await demo.WaitForExitAsync(TimeSpan.FromMinutes(20)), demo.ReadLog());
        }
        catch (TimeoutException)
        {
            await demo.StopAsync(); // A kill would leave its machines behind.
            throw;
        }
        finally
        {
            output.WriteLine(demo.ReadLog());
        }
    }
}
