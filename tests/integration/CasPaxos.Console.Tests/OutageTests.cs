using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>The pages while no quorum answers.</summary>
public sealed class OutageTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Every_page_explains_an_outage_without_a_stack_trace()
    {
        await using var scope = new TestScope();
        var cluster = await scope.StartClusterAsync(
            new() { Store = new TestStore.Nodes(3), Silos = 3, HasConsole = true, IsPatient = false });
        var browser = await cluster[0].SignInAsync();
        await Task.WhenAll(cluster.StopAsync(1), cluster.StopAsync(2));
        const string Pages = "cluster registers register?key=a edit?key=a download?key=a grains grains?id=1 " +
            "reminders membership coordination streams operation?key=a";

        await Task.WhenAll(Pages.Split(' ').Select(async address =>
        {
            using var answer = await browser.GetAsync(address);
            var page = await answer.Content.ReadAsStringAsync();
            Assert.True((int)answer.StatusCode is 200 or 503 && page.Contains("<p class=\"notice bad\""), page);
            Assert.False(page.Contains(" at Orleans.") || page.Contains(" at System."), page);
        }));
    }
}
