using System.Net;
using System.Text;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

/// <summary>Answers that the real servers on this machine cannot be made to give.</summary>
[Collection(nameof(Environment))]
public sealed class ThrottlingTests : IDisposable
{
    private readonly HttpListener _server = new();
    private readonly int _port = FreePorts.Next();
    private readonly List<string> _queries = [];

    public ThrottlingTests()
    {
        ObjectServer.S3Credentials.ToList().ForEach(one => Environment.SetEnvironmentVariable(one.Key, one.Value));
        Environment.SetEnvironmentVariable("AZURE_STORAGE_CONNECTION_STRING", ObjectServer.AzureConnectionOf(_port));
        _server.Prefixes.Add($"http://127.0.0.1:{_port}/");
        _server.Start();
    }

    [Fact]
    public async Task S3_is_asked_again_after_it_has_throttled_and_for_the_next_page()
    {
        var answering = AnswerAsync(
            (503, "<Error><Code>SlowDown</Code></Error>"),
            (200, Page("a", "<IsTruncated>true</IsTruncated><NextContinuationToken>next</NextContinuationToken>")),
            (200, Page("b", "<IsTruncated>false</IsTruncated>")));
        using var storage = new BackupPlace(ObjectServer.S3PlaceOf(_port)).Open();

        Assert.Equal([("a", 7), ("b", 7)], await storage.ListAsync("", default));

        await answering;
        Assert.Contains("continuation-token=next", _queries[2], StringComparison.Ordinal);

        static string Page(string name, string end) =>
            $"<ListBucketResult><Contents><Key>our shop/{name}</Key><Size>7</Size></Contents>{end}</ListBucketResult>";
    }

    [Fact]
    public async Task Azure_is_asked_again_after_it_has_throttled_and_for_the_next_page()
    {
        var answering = AnswerAsync(
            (503, "<Error><Code>ServerBusy</Code></Error>"), (200, Page("a", "next")), (200, Page("b", "")));
        using var storage = new BackupPlace("azure://backups/shop").Open();

        Assert.Equal([("a", 7), ("b", 7)], await storage.ListAsync("", default));

        await answering;
        Assert.Contains("marker=next", _queries[2], StringComparison.Ordinal);

        static string Page(string name, string next) =>
            $"<EnumerationResults><Blobs><Blob><Name>shop/{name}</Name><Properties><Content-Length>7</Content-Length>" +
            $"</Properties></Blob></Blobs><NextMarker>{next}</NextMarker></EnumerationResults>";
    }

    [Fact]
    public async Task Expired_credentials_of_S3_are_named()
    {
        _ = AnswerAsync([.. Enumerable.Repeat((400, "<Error><Code>ExpiredToken</Code></Error>"), 10)]);

        var message = await StorageTests.FailAsync(ObjectServer.S3PlaceOf(_port));

        Assert.Contains("bucket 'backups' (ExpiredToken)", message, StringComparison.Ordinal);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_server_that_is_away_is_named(bool isS3)
    {
        _server.Stop();

        var message = await StorageTests.FailAsync(isS3 ? ObjectServer.S3PlaceOf(_port) : "azure://backups");

        Assert.Contains("'backups' cannot be reached", message, StringComparison.Ordinal);
    }

    public void Dispose() => _server.Close();

    private async Task AnswerAsync(params (int Status, string Body)[] answers)
    {
        foreach (var (status, body) in answers)
        {
            var exchange = await _server.GetContextAsync();
            _queries.Add(exchange.Request.Url!.Query);
            (exchange.Response.StatusCode, exchange.Response.ContentType) = (status, "application/xml");
            exchange.Response.Close(Encoding.UTF8.GetBytes(body), willBlock: true);
        }
    }
}
