using CasPaxos.Orleans;
using CasPaxos.Orleans.Access;
using Microsoft.Extensions.Options;

namespace CasPaxos.Silo.Tests;

/// <summary>The time to live over HTTP.</summary>
public sealed class HttpExpiryTests
{
    private readonly ApiInMemory _api = new();

    [Theory]
    [InlineData("PUT name?ttl=30d")]
    [InlineData("POST name/increment?ttl=30d")]
    [InlineData("POST name/append?ttl=30d")]
    public async Task A_read_shows_the_time_that_a_write_has_given_until_a_plain_put(string write)
    {
        await _api.SendAsync(write);

        var expiring = await _api.SendAsync("GET name", silo: 1);
        await _api.SendAsync("PUT name");
        var permanent = await _api.SendAsync("GET name");

        Assert.Matches(@"^259\d{4}$", expiring.Headers["Time-To-Live"].ToString());
        Assert.False(permanent.Headers.ContainsKey("Time-To-Live"));
    }

    [Theory]
    [InlineData("PUT name?ttl=60", "60s or 60d")]
    [InlineData("PUT name?ttl=0", "above 0")]
    [InlineData("PUT coordination/locks/name?ttl=1m", "reserved")]
    [InlineData("DELETE name?ttl=1m", "Unknown parameter")]
    public async Task A_wrong_time_or_key_is_refused(string request, string reason)
    {
        var answer = await _api.SendAsync(request);

        Assert.Equal(400, answer.Status);
        Assert.Contains(reason, answer.Body, StringComparison.Ordinal);
    }

    [Fact]
    public void A_prefix_that_covers_the_states_of_a_storage_cannot_be_deleted()
    {
        var keys = new ClientKeys(Options.Create(new CasPaxosOptions()), [new("states/")]);

        keys.AdmitAll("statistics/");

        Assert.Throws<UnauthorizedAccessException>(() => keys.AdmitAll("state"));
    }

    [Fact]
    public async Task An_id_that_is_used_again_with_another_time_is_refused()
    {
        (string, string)[] headers = [("Operation-Id", $"{Guid.NewGuid()}"), ("Operation-Since", "absent")];
        await _api.SendAsync("PUT name?ttl=1h", headers: headers);

        Assert.Equal(201, (await _api.SendAsync("PUT name?ttl=1h", headers: headers)).Status);
        Assert.Equal(422, (await _api.SendAsync("PUT name?ttl=2h", headers: headers)).Status);
    }
}
