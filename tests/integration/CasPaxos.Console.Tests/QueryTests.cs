using System.Net;

namespace CasPaxos.Console.Tests;

/// <summary>The console in an application's own host, which checks no URL for it.</summary>
[Collection(nameof(ConsoleCluster))]
public sealed class QueryTests(ConsoleCluster cluster)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_query_that_cannot_be_decoded_is_refused_with_the_reason()
    {
        using var http = new HttpClient();

        using var answer = await http.GetAsync(new Uri($"{cluster.Url}registers?prefix=caf%E9"));

        Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
        Assert.Contains("not UTF-8", await answer.Content.ReadAsStringAsync());
    }
}
