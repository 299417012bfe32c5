using System.Net;
using System.Net.Http.Headers;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Silo.Tests;

/// <summary>The setting <c>Silo:BearerToken</c> means what it meant in release b524865.</summary>
[Collection(SiloCollection.Name)]
public sealed class BearerTokenTests(SiloFixture silo)
{
    private const string Token = "sixteen-letters!";

    [SkippableFact]
    public async Task Callers_over_HTTP_need_the_token_and_Orleans_clients_do_not()
    {
        SiloFixture.Need();
        await using var silos = await SiloProcessCluster.StartAsync(silo.Postgres, new SiloProcessClusterOptions
        {
            Silos = 1,
            Settings = new Dictionary<string, string> { ["Silo:BearerToken"] = $"{Token}\n" },
        });
        await using var clients = await SiloClients.OfAllAsync(silos, 1);
        var key = $"bearer/{Guid.NewGuid():n}";
        async Task<(HttpStatusCode Status, string Body)> GetAsync(string path, string? token)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(silos.HttpUrls[0], path));
            request.Headers.Authorization = token is null ? null : new AuthenticationHeaderValue("Bearer", token);
            using var answer = await silo.Http.SendAsync(request);
            return (answer.StatusCode, await answer.Content.ReadAsStringAsync());
        }

        Assert.IsType<Outcome.Applied>(await clients.Registers[0].IncrementAsync(new RegisterKey(key)));

        Assert.Equal((HttpStatusCode.OK, "1"), await GetAsync($"registers/{key}", Token));
        foreach (var path in new[] { $"registers/{key}", "registers", "locks/one", "cluster" })
        {
            Assert.Equal(HttpStatusCode.Unauthorized, (await GetAsync(path, token: null)).Status);
            Assert.Equal(HttpStatusCode.Unauthorized, (await GetAsync(path, $"{Token}?")).Status);
        }

        Assert.Equal((HttpStatusCode.OK, """{"ready":true}"""), await GetAsync("health/ready", token: null));
        Assert.Contains("\"slots\"", (await GetAsync("health/ready", Token)).Body, StringComparison.Ordinal);
        var log = silos.Silos[0].ReadLog();
        Assert.Contains("Silo:BearerToken protects only the HTTP API", log, StringComparison.Ordinal);
        Assert.DoesNotContain(Token, log, StringComparison.Ordinal);
    }

    [Fact]
    public void The_token_is_enough_for_an_address_that_other_machines_reach()
    {
        const string Open = "--Silo:HttpUrl=http://0.0.0.0:8080";

        Assert.Throws<SettingsException>(() => Read(Open));
        Assert.Equal("http://0.0.0.0:8080", Read(Open, $"--silo:bearertoken={Token}").HttpUrl);
    }

    [Theory]
    [InlineData("--Silo:BearerToken=", "at least 16 characters")]
    [InlineData("--Silo:BearerToken=fifteen-letters", "at least 16 characters")]
    [InlineData($"--Silo:BearerToken:0={Token}", "at least 16 characters")]
    [InlineData($"--Silo:BearerToken={Token} --Silo:Console=true", "does not protect the console")]
    public void A_token_that_would_not_protect_the_silo_stops_the_start(string arguments, string reason)
    {
        var refusal = Assert.Throws<SettingsException>(() => Read(arguments.Split(' ')));

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("letters", refusal.Message, StringComparison.Ordinal);
    }

    private static SiloHostOptions Read(params string[] arguments) =>
        SiloSettings.Read(new ConfigurationBuilder().AddCommandLine(arguments).Build());
}
