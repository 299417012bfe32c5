using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>The demo as a Windows program, under Wine.</summary>
[Collection(FaultCollection.Name)]
public sealed class WindowsDemoTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_demo_loses_nothing_through_a_kill_and_a_replaced_file()
    {
        Skip.For(WindowsMachine.SkipReason);
        using var machine = new WindowsMachine();
        await machine.InstallAsync("demo", Path.Combine(AppContext.BaseDirectory, "CasPaxos.Demo.dll"));

        // On a busy machine, an operation may run into its timeout. The demo counts that as a failure too.
        var printed = await machine.RunAsync("demo --workers 4 || true");

        output.WriteLine(printed);
        Assert.Matches("Verdict +LINEARIZABLE", printed);
        Assert.DoesNotMatch("FAILED.*(order|reminder|no operation|Exception)", printed);
    }
}
