using System.Net;
using System.Web;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Amazon.S3.Transfer;
using CasPaxos.Registers.Backups;

namespace CasPaxos.Backups.S3;

/// <summary>Backups in a bucket. <see cref="BackupPlace"/> finds this class by its name.</summary>
/// <remarks>The SDK repeats requests that fail or are throttled, and renews the credentials of roles.</remarks>
internal sealed class S3Storage : IBackupStorage
{
    private readonly string _bucket;
    private readonly string _prefix;
    private readonly Lazy<AmazonS3Client> _client;

    /// <param name="place">s3://BUCKET/PREFIX, with the optional parameters region and endpoint.</param>
    /// <exception cref="FormatException">The place is invalid.</exception>
    public S3Storage(Uri place)
    {
        var query = HttpUtility.ParseQueryString(place.Query);
        var (region, endpoint) = (query["region"], query["endpoint"]);
        if (place.Host is "" || !place.IsDefaultPort
            || query.AllKeys.Except(["region", "endpoint"], StringComparer.OrdinalIgnoreCase).Any()
            || !(endpoint is null || Uri.TryCreate(endpoint, UriKind.Absolute, out var server) && server.Port > 0
                && server.Scheme is "http" or "https"))
        {
            throw new FormatException(
                "must be s3://BUCKET/PREFIX. It may have the parameters region=NAME and endpoint=https://HOST:PORT.");
        }

        _bucket = place.Host;
        _prefix = Uri.UnescapeDataString(place.AbsolutePath).Trim('/') is [_, ..] prefix ? $"{prefix}/" : "";
        _client = new(() => Connect(region, endpoint), LazyThreadSafetyMode.PublicationOnly);
    }

    public Task CreateAsync(string name, Stream content, CancellationToken cancellationToken) => RunAsync(async s3 =>
    {
        if (s3.Config.RequestChecksumCalculation == RequestChecksumCalculation.WHEN_REQUIRED)
        {
            await new PortableUpload(s3, _bucket, _prefix + name).SendAsync(content, cancellationToken);
            return;
        }

        // It uploads a large file in parts, and removes them if it fails.
        using var transfer = new TransferUtility(s3, new TransferUtilityConfig { ConcurrentServiceRequests = 2 });
        await transfer.UploadAsync(
            new TransferUtilityUploadRequest
            {
                BucketName = _bucket,
                Key = _prefix + name,
                InputStream = content,
                AutoCloseStream = false,
            },
            cancellationToken);
    });

    public Task ReadAsync(string name, Stream target, CancellationToken cancellationToken) => RunAsync(async client =>
    {
        using var response = await client.GetObjectAsync(_bucket, _prefix + name, cancellationToken);
        await response.ResponseStream.CopyToAsync(target, cancellationToken);
    });

    public Task ListAsync(
        string folder, Action<IEnumerable<(string Name, long Bytes)>> addPage, CancellationToken cancellationToken) =>
        RunAsync(async client =>
        {
            var pages = client.Paginators.ListObjectsV2(new() { BucketName = _bucket, Prefix = _prefix + folder });
            await foreach (var page in pages.Responses.WithCancellation(cancellationToken))
            {
                addPage((page.S3Objects ?? []).Select(one => (one.Key[_prefix.Length..], one.Size ?? 0)));
            }
        });

    public Task DeleteAsync(string name, CancellationToken cancellationToken) => RunAsync(async client =>
    {
        try
        {
            await client.DeleteObjectAsync(
                new DeleteObjectRequest { BucketName = _bucket, Key = _prefix + name }, cancellationToken);
        }
        catch (AmazonServiceException missing)
            when (missing is { StatusCode: HttpStatusCode.NotFound, ErrorCode: not "NoSuchBucket" })
        {
            // Amazon answers 204 for a missing object, but Google Cloud Storage answers 404.
        }
    });

    public void Dispose() => (_client.IsValueCreated ? _client.Value : null)?.Dispose();

    private static AmazonS3Client Connect(string? region, string? endpoint)
    {
        var settings = new AmazonS3Config { RetryMode = RequestRetryMode.Standard, MaxErrorRetry = 4 };
        endpoint ??= Variable("AWS_ENDPOINT_URL_S3") ?? Variable("AWS_ENDPOINT_URL");
        if (endpoint is not null)
        {
            // Other servers seldom have a host name for each bucket, or the newer checksums.
            (settings.ServiceURL, settings.ForcePathStyle) = (endpoint, true);
            settings.AuthenticationRegion = region ?? Variable("AWS_REGION") ?? "us-east-1";
            settings.RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED;
            settings.ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED;
        }
        else if (region is not null)
        {
            settings.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        }

        return new AmazonS3Client(settings);

        static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is [_, ..] text ? text : null;
    }

    private async Task RunAsync(Func<AmazonS3Client, Task> call)
    {
        try
        {
            await Task.Run(() => call(_client.Value)); // The search for credentials can block.
        }
        catch (AmazonServiceException refusal)
        {
            throw new IOException(
                $"S3 has refused a request to the bucket '{_bucket}' " +
                $"({refusal.ErrorCode ?? $"{refusal.StatusCode}"}): " +
                refusal.Message,
                refusal);
        }
        catch (Exception failure) when (failure is AmazonClientException or HttpRequestException or TimeoutException)
        {
            throw new IOException($"The bucket '{_bucket}' cannot be reached: {failure.Message}", failure);
        }
    }
}
