using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>What console, top, HTTP and metrics say while three nodes grow to six, and while a team fails.</summary>
public sealed class TeamTests : IAsyncLifetime
{
    /// <summary>At one register a second, their hand-over lasts longer than any wait.</summary>
    private const int Registers = 1200;

    private readonly TestScope _scope = new();
    private readonly Browser _browser = new();
    private SiloProcessCluster _cluster = null!;

    public async ValueTask InitializeAsync() => _cluster = await SiloProcessCluster.StartNodesAsync(new()
    {
        Silos = 6,
        Settings = new Dictionary<string, string>(ConsoleCluster.Rules)
        {
            ["Silo:Console"] = "true",
            ["Silo:Prometheus"] = "true",
            ["CasPaxos:Cluster:CanBeSpare"] = "true",
        },
        SettingsOf = silo => new Dictionary<string, string>(silo < 3 ? [] : SpareSettings(silo))
        {
            ["CasPaxos:Cluster:Zone"] = $"rack-{"abc"[silo % 3]}",
        },
    });

    public async ValueTask DisposeAsync()
    {
        await _browser.DisposeAsync();
        await _cluster.DisposeAsync();
        await _scope.DisposeAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Teams_are_shown_from_their_hand_over_until_they_are_drained()
    {
        await using var admin = await _browser.OpenAsync("", ConsoleCluster.Admin, $"{_cluster.HttpUrls[0]}console/");
        await NoTeamIsShownAsync(admin);
        await Parallel.ForAsync(0, Registers, async (key, _) => await UntilPutAsync(0, key, HttpStatusCode.OK));

        await using (_cluster.StartCommand("cluster grow --to 6 --rate 1"))
        {
            await admin.SeesAsync("A rebalancing of 2,048 partitions");
            await SeesTeamAsync(admin, @"0\s*serves\s*3 of 3\s*100.0 %\s*4,096\s*gives 2048\s*0, 1, 2\s*rack-a, rack");
            await SeesTeamAsync(admin, @"1\s*serves\s*3 of 3\s*0.0 %\s*0\s*takes 2048\s*3, 4, 5\s*rack-");
            await UntilMeasuredAsync(1, "giving", 0, 2048);
            await UntilMeasuredAsync(1, "taking", 1, 2048);
            await UntilAsync(1, "metrics", HttpStatusCode.OK, @"\ncaspaxos_hand_over_copied\S* \d");
            await admin.CheckAsync("teams");
        }

        await admin.Control("Abort the change").PressAsync("Enter");
        await Expect(admin.Main).Not.ToContainTextAsync("A rebalancing of");
        await _cluster.ChangeMembersAsync("grow --to 6");
        await SeesTeamAsync(admin, @"1\s*serves\s*3 of 3\s*50.0 %\s*2,048\s*-");
        await UntilMeasuredAsync(1, "partitions", 1, 2048);
        Assert.Matches(
            @"1\W+serves\W+3 of 3\W+50.0 %[^\n]+rack-[\s\S]+To shard 1", await UntilTopAsync(0, exitCode: 0));

        await using var status = _cluster.StartCommand("status");
        await status.WaitForExitAsync();
        Assert.Matches(@"\n0 +0,1,2 +2048 +50.0 % +- +rack-a,rack-b,rack-c +yes", status.ReadLog());

        await using var tenant = await _browser.OpenAsync("", ConsoleCluster.Tenant, $"{_cluster.HttpUrls[0]}console/");
        await SeesTeamAsync(tenant, @"1\s*serves\s*3 of 3\s*50.0 %");
        await Expect(tenant.Main).Not.ToContainTextAsync("rack-");
        await UntilAsync(0, "health/ready", HttpStatusCode.OK, "\"zones\":\\[\"rack-a\",\"rack-b\",\"rack-c\"");
        var hidden = await UntilAsync(0, "health/ready", HttpStatusCode.OK, "\"margin\":1", ConsoleCluster.Tenant);
        Assert.DoesNotContain("rack-", hidden);

        await _cluster.ChangeMembersAsync("drain --team 1");
        await Expect(admin.Page.GetByRole(Microsoft.Playwright.AriaRole.Region, new() { Name = "Shards" }))
            .ToHaveCountAsync(0);
        await UntilAsync(1, "metrics", HttpStatusCode.OK, @"(?s)^(?!.*\ncaspaxos_team_\S*team=""1"")");
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(0, 3)]
    [Trait("Category", "Slow")]
    public async Task A_team_without_a_quorum_is_named_and_takes_no_other_silo_out_of_service(int team, int observer)
    {
        await _cluster.ChangeMembersAsync("grow --to 6");
        await UntilMeasuredAsync(observer, "margin", team, 1);
        var (own, other) = (await FindKeyAsync(team), await FindKeyAsync(1 - team));
        var (first, slots) = (3 * team, team == 0 ? "0, 1, 2" : "3, 4, 5");

        await _cluster.Silos[first].KillAsync();
        await UntilAsync(observer, "health/ready", HttpStatusCode.OK, $"Shard {team} is degraded: 2 of its replicas");
        await UntilAsync(observer, "health/may-stop", HttpStatusCode.ServiceUnavailable, $"In shard {team}, 2 of 3");
        await UntilMeasuredAsync(observer, "margin", team, 0);

        await _cluster.Silos[first + 1].KillAsync();
        var problem = $"Shard {team} has no quorum: 1 of its replicas {slots} serves. 50.0 % of the registers cannot";
        foreach (var silo in new[] { observer, observer + 1, observer + 2, first + 2 })
        {
            var ready = await UntilAsync(silo, "health/ready", HttpStatusCode.OK, problem, ConsoleCluster.Tenant);
            Assert.Equal("Degraded", $"{JsonNode.Parse(ready)!["status"]}");
            await UntilAsync(silo, "health/live", HttpStatusCode.OK, "true");
        }

        await UntilMeasuredAsync(observer, "margin", team, -1);
        await UntilMeasuredAsync(observer, "margin", 1 - team, 1);
        var status = team == 0 ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK; // Team 0 keeps the members.
        await UntilAsync(observer, "cluster/status", status, team == 0 ? "is in shard 0" : "(?i)team");
        Assert.Matches($@"^Degraded: 4 of 6 replicas[\s\S]+{problem}", await UntilTopAsync(observer, exitCode: 4));

        // Ready is the right answer only if the silo does serve the registers of the other team.
        await UntilPutAsync(observer, other, HttpStatusCode.OK);
        Assert.Contains($"shard {team} ", await UntilPutAsync(observer, own, HttpStatusCode.ServiceUnavailable));
    }

    private static Task SeesTeamAsync(Visitor visitor, string row) =>
        Expect(visitor.Page.GetByLabel("Shards", new() { Exact = true })).ToContainTextAsync(new Regex(row));

    private Dictionary<string, string> SpareSettings(int silo) => new()
    {
        ["CasPaxos:Cluster:Node"] = $"http://127.0.0.1:{_scope.NextPort()}",
        ["CasPaxos:Cluster:DataDirectory"] = _scope.PathOf($"{silo}"),
    };

    private async Task<int> FindKeyAsync(int team)
    {
        for (var key = 0; ; key++)
        {
            var found = await UntilAsync(0, $"cluster/inspect?key=shop/{key}", HttpStatusCode.OK, "\"slot\":");
            if ((int)JsonNode.Parse(found)!["copies"]![0]!["slot"]! / 3 == team)
            {
                return key;
            }
        }
    }

    private async Task NoTeamIsShownAsync(Visitor admin)
    {
        await admin.SeesAsync("Healthy: 3 of 3 replicas serve");
        string[] texts =
        [
            await admin.Main.InnerTextAsync(),
            await UntilTopAsync(0, exitCode: 0),
            await UntilAsync(0, "health/ready", HttpStatusCode.OK, "Healthy"),
        ];
        Assert.All(texts, static text => Assert.DoesNotMatch(@"(?i)team|a rebalancing|\bpartition", text));
    }

    private Task<string> UntilMeasuredAsync(int silo, string name, int team, int value) =>
        UntilAsync(silo, "metrics", HttpStatusCode.OK, $@"\ncaspaxos_team_{name}{{\S*team=""{team}""\S*}} {value}\s");

    private Task<string> UntilPutAsync(int silo, int key, HttpStatusCode status) =>
        UntilAsync(silo, $"registers/shop/{key}", status, "", method: HttpMethod.Put);

    private async Task<string> UntilAsync(
        int silo,
        string path,
        HttpStatusCode status,
        string pattern,
        string token = ConsoleCluster.Admin,
        HttpMethod? method = null)
    {
        using var http = new HttpClient { BaseAddress = _cluster.HttpUrls[silo] };
        http.DefaultRequestHeaders.Authorization = new("Bearer", token);
        var (_, body) = await Eventually.ReachedAsync(
            async () =>
            {
                using var request = new HttpRequestMessage(method ?? HttpMethod.Get, path);
                using var answer = await http.SendAsync(request);
                var code = answer.IsSuccessStatusCode ? HttpStatusCode.OK : answer.StatusCode;
                return (Code: code, Body: await answer.Content.ReadAsStringAsync());
            },
            answer => answer.Code == status && Regex.IsMatch(answer.Body, pattern));
        return body;
    }

    /// <summary>On a busy machine, a look may find slots too slow.</summary>
    private async Task<string> UntilTopAsync(int silo, int exitCode) => (await Eventually.ReachedAsync(
        () => TopAsync(silo),
        top => top.ExitCode == exitCode && Regex.IsMatch(top.Output, "^(Healthy|Degraded: 4 of 6)"))).Output;

    private async Task<(int ExitCode, string Output)> TopAsync(int silo)
    {
        const string Id = SiloProcessCluster.ClusterId;
        await using var top = new LoggedProcess(
            _scope.PathOf($"top-{Guid.NewGuid():n}.log"),
            [
                "dotnet", "exec", $"{AppContext.BaseDirectory}caspaxos-cli.dll", "top", "--once",
                "--gateway", $"{_cluster.Gateways[silo]}", "--cluster-id", Id, "--service-id", Id,
            ],
            new Dictionary<string, string> { ["CASPAXOS_TOKEN"] = ConsoleCluster.Admin, ["CASPAXOS_TIMEOUT"] = "60" });
        top.Start();
        return (await top.WaitForExitAsync(), top.ReadLog());
    }
}
