using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Increments;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Backups.Tests;

/// <summary>A server with the refusals of Cloudflare R2 and of Object Lock, and with slow listings.</summary>
[Collection(nameof(Environment))]
public sealed class StrictBucketTests : IDisposable
{
    private readonly HttpListener _server = new();
    private readonly ManualClock _time = new();
    private readonly MemoryStream _received = new();
    private readonly HashSet<string> _locked = [];
    private readonly IBackupStorage _storage;
    private TimeSpan _pageTime;
    private string? _refusedPart;
    private string? _lastMethod;
    private (int, string) _deleted = (204, "");

    public StrictBucketTests()
    {
        var port = FreePorts.Next();
        ObjectServer.S3Credentials.ToList().ForEach(one => Environment.SetEnvironmentVariable(one.Key, one.Value));
        _server.Prefixes.Add($"http://127.0.0.1:{port}/");
        _server.Start();
        _storage = new BackupPlace(ObjectServer.S3PlaceOf(port)).Open();
        _ = Task.Run(ServeAsync);
    }

    [Theory]
    [InlineData(1_000, "PUT")]
    [InlineData(17_000_000, "POST")]
    public async Task An_upload_has_a_checksum_and_no_signed_chunks(int bytes, string lastMethod)
    {
        var content = RandomNumberGenerator.GetBytes(bytes);

        await _storage.CreateAsync("file", new MemoryStream(content), default);

        Assert.True(content.AsSpan().SequenceEqual(_received.ToArray()));
        Assert.Equal(lastMethod, _lastMethod);
    }

    [Fact]
    public async Task A_failed_upload_removes_its_parts()
    {
        _refusedPart = "2";

        await Assert.ThrowsAsync<IOException>(
            () => _storage.CreateAsync("file", new MemoryStream(new byte[17_000_000]), default));

        Assert.Equal("DELETE", _lastMethod);
    }

    [Theory]
    [InlineData("<Error><Code>NoSuchKey</Code></Error>")]
    [InlineData("")]
    public async Task A_missing_file_counts_as_deleted_but_a_missing_bucket_does_not(string answer)
    {
        _deleted = (404, answer);
        await _storage.DeleteAsync("file", default);

        _deleted = Refuse(404, "NoSuchBucket");
        var failure = await Assert.ThrowsAsync<IOException>(() => _storage.DeleteAsync("file", default));
        Assert.Contains("NoSuchBucket", failure.Message);
    }

    [Fact]
    public async Task A_listing_may_take_ten_minutes_but_a_page_not_three()
    {
        var store = new ChainStore(_storage, _time);

        _pageTime = TimeSpan.FromMinutes(1);
        Assert.Equal(10, (await store.ListAsync("", default)).Count);

        _pageTime = TimeSpan.FromMinutes(3);
        var late = await Assert.ThrowsAsync<IOException>(() => store.ListAsync("", default));
        Assert.Contains("within 120 s", late.Message);
    }

    [Fact]
    public async Task Immutable_files_keep_no_others_and_go_when_their_lock_has_ended()
    {
        var files = Enumerable.Range(1, 205).Select(FileOf).ToList();
        _locked.UnionWith(files[..202].Select(file => file.Name));
        var warnings = new List<string>();
        var pruner = new ChainPruner(new(_storage), TimeSpan.FromMinutes(1), _time, (text, _) => warnings.Add(text));

        Assert.Empty(await pruner.DeleteAsync(files, default));
        Assert.Equal(files[202..], await pruner.DeleteAsync(files, default));
        Assert.Equal(202, pruner.Refused);
        Assert.Contains(files[0].Name, warnings[0]);

        _locked.Clear();
        _time.Advance(TimeSpan.FromMinutes(10));
        Assert.Equal(files[..2], await pruner.DeleteAsync(files[..2], default));
        Assert.Equal(0, pruner.Refused);
    }

    public void Dispose()
    {
        _server.Close();
        _storage.Dispose();
        _received.Dispose();
    }

    private static ChainFile FileOf(int number) => new("", number, DateTimeOffset.UnixEpoch, $"{number:x16}", null);

    private static (int, string) Refuse(int status, string code) => (status, $"<Error><Code>{code}</Code></Error>");

    private async Task ServeAsync()
    {
        while (true)
        {
            var exchange = await _server.GetContextAsync();
            using var body = new MemoryStream();
            await exchange.Request.InputStream.CopyToAsync(body);
            _lastMethod = exchange.Request.HttpMethod;
            var (status, text) = _lastMethod switch
            {
                "PUT" => Put(exchange, body.ToArray()),
                "POST" => (200, "<Result><UploadId>upload</UploadId></Result>"),
                "GET" => List(exchange.Request.QueryString["continuation-token"] ?? "1"),
                _ => _locked.Contains(exchange.Request.Url!.Segments[^1]) ? Refuse(403, "AccessDenied") : _deleted,
            };
            exchange.Response.StatusCode = status;
            exchange.Response.Close(Encoding.UTF8.GetBytes(text), willBlock: true);
        }
    }

    private (int, string) Put(HttpListenerContext exchange, byte[] body)
    {
#pragma warning disable CA5351 // The protocol demands MD5.
        var digest = MD5.HashData(body);
#pragma warning restore CA5351
        var request = exchange.Request;
        exchange.Response.Headers["ETag"] = $"\"{Convert.ToHexStringLower(digest)}\"";
        _received.Write(body);
        return request.Headers["x-amz-content-sha256"] != Convert.ToHexStringLower(SHA256.HashData(body))
                ? Refuse(501, "NotImplemented")
            : request.Headers["Content-MD5"] != Convert.ToBase64String(digest) ? Refuse(400, "InvalidRequest")
            : (request.QueryString["partNumber"] ?? "") == _refusedPart ? Refuse(403, "AccessDenied")
            : (200, "");
    }

    private (int, string) List(string token)
    {
        _time.Advance(_pageTime);
        var page = int.Parse(token, CultureInfo.InvariantCulture);
        var next = $"<IsTruncated>true</IsTruncated><NextContinuationToken>{page + 1}</NextContinuationToken>";
        return (200, $"<ListBucketResult><Contents><Key>our shop/{FileOf(page).Name}</Key><Size>7</Size></Contents>" +
            $"{(page < 10 ? next : "")}</ListBucketResult>");
    }
}
