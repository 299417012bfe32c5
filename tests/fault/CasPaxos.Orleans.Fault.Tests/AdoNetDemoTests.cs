using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>The program that <c>./demo.sh --store adonet</c> runs.</summary>
[Collection(FaultCollection.Name)]
public sealed class AdoNetDemoTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Replicas_of_two_products_lose_nothing_through_faults_a_replacement_and_a_restore()
    {
        Skip.For(ReplicaServer.SkipReason);
        await using var scope = new TestScope();
        var demo = scope.AddClient(
            new LoggedProcess(
                scope.PathOf("log"),
                [
                    "dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "CasPaxos.Demo.dll"),
                    "--store", "adonet", "--seconds", "20", "--workers", "4",
                ]),
            static running => running.Id is null ? Task.CompletedTask : running.StopAsync()); // It ends its servers.

        demo.Start();
        var exitCode = await demo.WaitForExitAsync(TimeSpan.FromMinutes(20));

        var printed = demo.ReadLog();
        output.WriteLine(printed);
        Assert.Equal(0, exitCode);
        string[] beforeAndAfterRestore =
        [
            @"Grain states +([1-9][\d,]*) of \1 acknowledged",
            @"Stream +([1-9][\d,]*) of \1 orders",
            @"Receipts +([1-9][\d,]*) of \1 are",
            "Reminders +8 of 8",
            "Verdict +LINEARIZABLE",
        ];
        Assert.All(beforeAndAfterRestore, line => Assert.Equal(2, Regex.Count(printed, line)));
    }
}
