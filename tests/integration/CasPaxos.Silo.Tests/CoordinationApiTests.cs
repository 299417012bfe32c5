using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>Locks, fences and watches over HTTP.</summary>
[Collection(SiloCollection.Name)]
public sealed class CoordinationApiTests(SiloFixture silo)
{
    [Fact]
    public async Task A_lock_is_acquired_renewed_and_released_at_different_silos_and_its_token_fences()
    {
        var first = await SendAsync("POST locks/jobs/a?duration=3600", 201);
        await SendAsync("POST locks/jobs/a", 409, at: 1);
        var waiting = SendAsync("POST locks/jobs/a?duration=3600&wait=600", 201, at: 1);
        await SendAsync($"PUT locks/jobs/a?lease={first["lease"]}", 204, at: 0);
        await SendAsync("PUT registers/fenced", 201, fence: first);

        await SendAsync($"DELETE locks/jobs/a?lease={first["lease"]}", 204, at: 0);
        await SendAsync("POST registers/fenced/fence", 204, fence: await waiting);

        Assert.Equal("Fenced", $"{(await SendAsync("PUT registers/fenced", 409, fence: first))["reason"]}");
        await SendAsync("DELETE registers/fenced", 409);
        await SendAsync($"DELETE locks/jobs/a?lease={first["lease"]}", 410);
        Assert.Single((await SendAsync("GET locks/jobs/a", 200))["entries"]!.AsArray());
        await SendAsync("DELETE locks/jobs/a?force=true", 403, at: 0);
        await SendAsync("DELETE locks/jobs/a?force=true", 200);
        await SendAsync($"PUT locks/jobs/a?lease={(await waiting)["lease"]}", 410);
        await Eventually.HoldsAsync(
            () => Task.FromResult(
                silo.Silos.Silos[2].ReadLog().Contains("tests requested 'forced release of lock jobs/a'")));
    }

    [Fact]
    public async Task A_caller_has_a_limited_number_of_leases_and_a_release_at_any_silo_makes_room()
    {
        var first = await SendAsync("POST locks/quota/a?duration=3600", 201, at: 0);
        await SendAsync("POST locks/quota/a", 409, at: 0);
        var second = await SendAsync("POST locks/quota/b?duration=3600", 201, at: 0);

        await SendAsync($"DELETE locks/quota/a?lease={first["lease"]}", 204, at: 1);
        await SendAsync("POST locks/quota/c?duration=3600", 201, at: 0);
        await SendAsync($"DELETE locks/quota/c?lease={second["lease"]}", 410, at: 0);
        Assert.Contains("2 leases", $"{await SendAsync("POST locks/quota/d", 429, at: 0)}");

        await SendAsync($"DELETE locks/quota/b?lease={second["lease"]}", 204, at: 0);
        await SendAsync("POST locks/quota/d", 201, at: 0);
    }

    [Theory]
    [InlineData("POST locks/a?duration=0", 400)]
    [InlineData("POST locks/", 400)]
    [InlineData("PUT locks/a", 400)]
    [InlineData("POST registers/a/fence", 400)]
    [InlineData("GET registers/a?watch&after=1", 400)]
    [InlineData("GET registers?watch&after=absent", 400)]
    [InlineData("POST locks/orleans/a", 403)]
    [InlineData("GET registers/grains/a?watch", 403)]
    [InlineData("POST locks/shop/a", 403, AccessTests.Writer)]
    [InlineData("GET registers?watch&prefix=sho", 403, AccessTests.Writer)]
    public Task A_wrong_or_forbidden_request_is_refused(string request, int status, string token = SiloFixture.Token) =>
        SendAsync(request, status, token: token);

    [Fact]
    public async Task Events_resume_at_another_silo_and_those_of_a_prefix_have_no_id()
    {
        await SendAsync("PUT registers/watched/a", 201);
        var first = await WatchAsync("registers/watched/a?watch", 0).FirstAsync();
        await using var all = WatchAsync("registers?prefix=watched/&watch", 0).GetAsyncEnumerator();
        Assert.True(await all.MoveNextAsync() && all.Current.Data == first.Data && all.Current.EventId is null);
        Assert.True(await all.MoveNextAsync() && all.Current.Data == """{"type":"synced"}""");
        var resumed = WatchAsync("registers/watched/a?watch", 1, first.EventId).FirstAsync().AsTask();

        await SendAsync("DELETE registers/watched/a", 204);

        Assert.Contains("\"type\":\"delete\",\"key\":\"watched/a\"", (await resumed).Data);
        Assert.True(await all.MoveNextAsync() && all.Current.Data == (await resumed).Data);
    }

    private async IAsyncEnumerable<SseItem<string>> WatchAsync(string path, int at, string? after = null)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(silo.Silos.HttpUrls[at], path));
        request.Headers.Add(after is null ? "Accept" : "Last-Event-ID", after ?? "text/event-stream");
        using var answer = await silo.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal("text/event-stream", answer.Content.Headers.ContentType?.MediaType);
        await foreach (var item in SseParser.Create(await answer.Content.ReadAsStreamAsync())
            .EnumerateAsync(limit.Token))
        {
            yield return item;
        }
    }

    private async Task<JsonNode> SendAsync(
        string request, int status, int at = 2, JsonNode? fence = null, string token = SiloFixture.Token)
    {
        SiloFixture.Need();
        (string, string)[] headers = [("Authorization", $"Bearer {token}"), ("Fencing-Token", $"{fence?["token"]}")];
        using var answer = await silo.SendAsync(
            new(request.Split(' ')[0]), request.Split(' ')[1], body: null, at, fence is null ? headers[..1] : headers);
        var text = await answer.Content.ReadAsStringAsync();
        Assert.True((int)answer.StatusCode == status, $"{request}: {answer.StatusCode} {text}");
        return JsonNode.Parse(text is "" ? "{}" : text)!;
    }
}
