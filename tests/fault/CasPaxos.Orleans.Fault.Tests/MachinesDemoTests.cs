using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Xunit.Abstractions;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>The program that <c>./demo.sh --machines</c> and <c>./demo.sh --grow</c> run.</summary>
[Collection(FaultCollection.Name)]
public sealed class MachinesDemoTests(ITestOutputHelper output)
{
    [SkippableFact]
    [Trait("Category", "Slow")]
    public async Task An_application_from_the_packages_keeps_its_data_on_three_machines()
    {
        var reason = await SiloNetwork.SkipReasonAsync();
        Skip.If(reason is not null, reason);

        var (exitCode, printed) = await RunAsync("--machines");

        Assert.Equal(0, exitCode);
        Assert.Contains("30 baskets have apples, pears, plums and their wishes", printed, StringComparison.Ordinal);
    }

    [SkippableFact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Campaign")]
    public async Task An_application_from_the_packages_grows_to_nine_machines_and_back()
    {
        var reason = await SiloNetwork.SkipReasonAsync();
        Skip.If(reason is not null, reason);

        var (exitCode, printed) = await RunAsync("--grow");

        Assert.Equal(0, exitCode);
        Assert.Matches("( +50>33%){6}( +0>33%){3}", printed);
    }

    [Theory]
    [InlineData("--machines")]
    [InlineData("--grow")]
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
