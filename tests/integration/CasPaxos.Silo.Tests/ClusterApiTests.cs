using System.Text;
using System.Text.Json;

namespace CasPaxos.Silo.Tests;

/// <summary>The members of the cluster over HTTP. The fixture checks every answer against the document.</summary>
[Collection(SiloCollection.Name)]
public sealed class ClusterApiTests(SiloFixture silo)
{
    private static readonly (string, string) Admin = ("Authorization", $"Bearer {SiloFixture.Token}");

    [Fact]
    public async Task Members_are_shown_and_their_quorums_changed()
    {
        SiloFixture.Need();
        var before = await MembersAsync();
        var address = before.GetProperty("members")[0].GetProperty("address").GetString();

        Assert.Equal(3, before.GetProperty("members").GetArrayLength());
        Assert.Equal(200, await SendAsync("POST", "cluster/change", """{"dryRun": true}"""));
        Assert.Equal(before.GetProperty("epoch").GetInt64(), (await MembersAsync()).GetProperty("epoch").GetInt64());
        Assert.Equal(202, await SendAsync("POST", "cluster/change", """{"prepareQuorum": 2, "reason": "a test"}"""));
        JsonElement after;
        while ((after = await MembersAsync()).GetProperty("change").ValueKind != JsonValueKind.Null)
        {
            await Task.Delay(100);
        }

        Assert.Equal(before.GetProperty("epoch").GetInt64() + 2, after.GetProperty("epoch").GetInt64());
        Assert.Contains(
            after.GetProperty("history").EnumerateArray(), one => $"{one.GetProperty("reason")}" == "a test");
        Assert.Equal(200, await SendAsync("PUT", "cluster/members/0", $$"""{"address": "{{address}}"}"""));
        Assert.Equal(200, await SendAsync("POST", "cluster/change/resume"));
    }

    [Theory]
    [InlineData("POST", "cluster/change", """{"remove": 7}""", 422)]
    [InlineData("POST", "cluster/change", """{"add": "http://db3:7070"}""", 422)]
    [InlineData("POST", "cluster/change", """{"removed": 2}""", 400)]
    [InlineData("POST", "cluster/change", """{"rate": 0}""", 422)]
    [InlineData("POST", "cluster/change", """{"ifEpoch": 99}""", 409)]
    [InlineData("POST", "cluster/change", "", 400)]
    [InlineData("POST", "cluster/change", "null", 400)]
    [InlineData("DELETE", "cluster/change", null, 409)]
    [InlineData("PUT", "cluster/members/7", """{"address": "db:5432/r"}""", 422)]
    [InlineData("PUT", "cluster/members/0", """{}""", 400)]
    public async Task What_is_wrong_is_refused(string method, string path, string? body, int status)
    {
        SiloFixture.Need();

        Assert.Equal(status, await SendAsync(method, path, body));
    }

    [Fact]
    public async Task Only_administrators_are_served()
    {
        SiloFixture.Need();

        Assert.Equal(403, await SendAsync("GET", "cluster", token: ("Authorization", $"Bearer {AccessTests.Writer}")));
        Assert.Equal(401, await SendAsync("DELETE", "cluster/change", token: ("Accept", "*/*")));

        // The first silo has no rules, so nobody is an administrator there.
        using var open = await silo.SendAsync(HttpMethod.Get, "cluster");
        Assert.Equal(403, (int)open.StatusCode);
        Assert.Contains("There are no rules", await open.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private async Task<JsonElement> MembersAsync()
    {
        using var answer = await silo.SendAsync(HttpMethod.Get, "cluster", silo: 2, headers: Admin);
        Assert.Equal(200, (int)answer.StatusCode);
        return JsonSerializer.Deserialize<JsonElement>(await answer.Content.ReadAsStringAsync());
    }

    private async Task<int> SendAsync(string method, string path, string? body = null, (string, string)? token = null)
    {
        using var answer = await silo.SendAsync(
            new HttpMethod(method),
            path,
            body is null ? null : Encoding.UTF8.GetBytes(body),
            silo: 2,
            headers: token ?? Admin);
        return (int)answer.StatusCode;
    }
}
