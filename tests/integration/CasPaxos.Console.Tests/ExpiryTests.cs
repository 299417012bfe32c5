using System.Text.Json.Nodes;
using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Storage;

namespace CasPaxos.Console.Tests;

/// <summary>What an operator sees of the expiry of states, and does with it.</summary>
public sealed class ExpiryTests : IDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-expiry-");

    [Fact]
    public async Task The_preview_and_the_console_show_which_states_are_due_when()
    {
        await using var app = await StartAsync(TimeSpan.FromDays(30));
        await WriteAsync(app, "Default", "basket/new");
        await WriteAsync(app, "Plain", "basket/older");
        await WriteAsync(app, "Plain", "profile/older");
        await Eventually.ReachedAsync(
            () => GetAsync(app, "basket/new"), static page => page.Contains("Expires", StringComparison.Ordinal));

        var present = await app.RunAsync(0, "expiry", "preview", "--list");
        var named = await app.RunAsync(
            0, "expiry", "preview", "--after", "2 days", "--grain-type", "BasketGrain", "--state", "cart", "--json");
        var table = await app.Browser.GetStringAsync("grains?type=basket");
        var older = await GetAsync(app, "basket/older");

        var due = DateTimeOffset.Parse(present.Split('\n')[0].Split('\t')[1], null);
        Assert.InRange(due - DateTimeOffset.UtcNow, TimeSpan.FromDays(32.9), TimeSpan.FromDays(33.1));
        Assert.StartsWith("grains/default/basket/new/cart\t", present, StringComparison.Ordinal);
        Assert.Matches(@"expire after 30\.00:00:00\n.*\nbasket +cart +0 +1 +1\nprofile +cart +0 +0 +1\n", present);
        Assert.Equal(
            """[{"type":"basket","state":"cart","dueNow":0,"dueLater":2,"notCovered":0}]""",
            JsonNode.Parse(named)!["storages"]![0]!["counts"]!.ToJsonString());
        Assert.Matches(@"Expires(.|\n)*>new<(.|\n)*\d{4}-\d\d-\d\d (.|\n)*>older<", table);
        Assert.DoesNotContain("Expires", older, StringComparison.Ordinal);
        Assert.Equal("\"basket/new\"", (await app.RunAsync(0, "get", "--state", KeyOf("basket/new"))).Trim());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Without_a_setting_the_commands_say_so_and_the_preview_tries_one()
    {
        await using var app = await StartAsync(TimeSpan.Zero);
        await WriteAsync(app, "Default", "basket/1");

        await Task.WhenAll("status pause resume preview".Split(' ').Select(one => app.RunAsync(3, "expiry", one)));
        var (wrong, lone) = (
            await app.RunAsync(1, "expiry", "preview", "--after", "30"),
            await app.RunAsync(1, "expiry", "preview", "--after", "30d", "--state", "cart"));
        var tried = await app.RunAsync(
            0, "expiry", "preview", "--after", "30d", "--grain-type", "basket", "--state", "cart");

        Assert.Contains("such as 30d", wrong, StringComparison.Ordinal);
        Assert.Contains("--state needs --grain-type", lone, StringComparison.Ordinal);
        Assert.Matches(@"basket +cart +0 +1 +0\n", tried);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_pause_shows_in_the_health_and_an_import_brings_expired_states_back_without_their_age()
    {
        await using var app = await StartAsync(TimeSpan.FromSeconds(10));
        var (backup, health) = (_folder.PathOf("backup"), app.Services.GetRequiredService<HealthCheckService>());
        await Eventually.HoldsAsync(async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy);
        await app.RunAsync(0, "expiry", "pause");
        await WriteAsync(app, "Default", "basket/small");
        await WriteAsync(app, "Default", "basket/large", Convert.ToBase64String(RandomBytes(3_000_000)));
        await app.RunAsync(0, "export", backup);

        await Eventually.HoldsAsync(async () => (await health.CheckHealthAsync()).Status == HealthStatus.Degraded);
        var (report, status) = (await health.CheckHealthAsync(), await app.RunAsync(9, "expiry", "status"));
        await app.RunAsync(0, "expiry", "resume");
        await Eventually.HoldsAsync(async () => await CountAsync(app) == 0);
        await Eventually.ReachedAsync(
            () => app.RunAsync(0, "parts", "status"), text => text.StartsWith("Parts: 0 ", StringComparison.Ordinal));
        await app.RunAsync(0, "expiry", "pause");
        await app.RunAsync(0, "import", backup);
        var imported = await app.RunAsync(0, "expiry", "preview");
        await app.RunAsync(0, "import", backup);
        await app.RunAsync(0, "expiry", "resume");

        Assert.Matches(
            "expiry of Default: No state expires now.*expiry resume",
            report.Entries.Values.Single(static one => one.Status == HealthStatus.Degraded).Description);
        Assert.Contains("expiry rests. An operator has paused it", status, StringComparison.Ordinal);
        Assert.Matches(@"basket +cart +0 +2 +0\nExpiry rests. An operator has paused it", imported);
        await Eventually.HoldsAsync(async () => await CountAsync(app) == 0);
        Assert.Contains("expiry works", await app.RunAsync(0, "expiry", "status"), StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Dispose();

    private static byte[] RandomBytes(int count) => System.Security.Cryptography.RandomNumberGenerator.GetBytes(count);

    private static string KeyOf(string grain) => $"grains/default/{grain}/cart";

    private static Task<string> GetAsync(OperatedApplication app, string grain) =>
        app.Browser.GetStringAsync($"register?key={Uri.EscapeDataString(KeyOf(grain))}");

    private static async Task<int> CountAsync(OperatedApplication app) =>
        await app.Services.GetRequiredService<IGrainStateLister>()
            .ListIdsAsync(new(GrainType.Create("basket"), "cart")).CountAsync();

    private static Task WriteAsync(OperatedApplication app, string storage, string grain, string? text = null) =>
        app.Services.GetRequiredKeyedService<IGrainStorage>(storage)
            .WriteStateAsync("cart", GrainId.Parse(grain), new GrainState<string>(text ?? grain));

    private static Task<OperatedApplication> StartAsync(TimeSpan age) => OperatedApplication.StartAsync(silo => silo
        .AddCasPaxosGrainStorageAsDefault(options => options.ExpireAfter = age).AddCasPaxosGrainStorage("Plain")
        .ConfigureServices(services => services.AddHealthChecks().AddCasPaxos()));
}
