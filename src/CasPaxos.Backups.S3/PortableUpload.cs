using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;

namespace CasPaxos.Backups.S3;

/// <summary>
/// Uploads a file in the form that servers other than Amazon's understand. Each request is signed as a whole, because
/// Cloudflare R2 refuses signed chunks. Each has a Content-MD5, because a bucket with Object Lock demands a checksum.
/// The SDK's TransferUtility can avoid the chunks only by not signing the content.
/// </summary>
internal sealed class PortableUpload(IAmazonS3 s3, string bucket, string key)
{
    private const int PartBytesMin = 16 * 1024 * 1024;
    private const int PartsMax = 10_000;

    private static readonly TimeSpan AbortTimeout = TimeSpan.FromSeconds(5);

    public async Task SendAsync(Stream content, CancellationToken stop)
    {
        if (content.Length <= PartBytesMin)
        {
            var (body, digest) = await ReadAsync(content, new byte[content.Length], stop);
            await s3.PutObjectAsync(
                new()
                {
                    BucketName = bucket,
                    Key = key,
                    InputStream = body,
                    MD5Digest = digest,
                    UseChunkEncoding = false,
                },
                stop);
            return;
        }

        var upload = (await s3.InitiateMultipartUploadAsync(bucket, key, stop)).UploadId;
        try
        {
            var parts = await SendPartsAsync(upload, content, stop);
            await s3.CompleteMultipartUploadAsync(
                new() { BucketName = bucket, Key = key, UploadId = upload, PartETags = parts }, stop);
        }
        catch
        {
            // The parts would cost money. If this fails too, the first failure is the one to report.
            using var timeout = new CancellationTokenSource(AbortTimeout);
            Task abort = s3.AbortMultipartUploadAsync(bucket, key, upload, timeout.Token);
            await abort.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    private static async Task<(Stream Body, string Digest)> ReadAsync(
        Stream content, byte[] buffer, CancellationToken stop)
    {
        var length = await content.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, stop);
#pragma warning disable CA5351 // The protocol demands MD5. The signature protects the content with SHA-256.
        return (new MemoryStream(buffer, 0, length), Convert.ToBase64String(MD5.HashData(buffer.AsSpan(0, length))));
#pragma warning restore CA5351
    }

    private async Task<List<PartETag>> SendPartsAsync(string upload, Stream content, CancellationToken stop)
    {
        var buffer = new byte[Math.Max(PartBytesMin, (content.Length / PartsMax) + 1)];
        var parts = new List<PartETag>();
        while (content.Position < content.Length)
        {
            var (body, digest) = await ReadAsync(content, buffer, stop);
            var sent = await s3.UploadPartAsync(
                new()
                {
                    BucketName = bucket,
                    Key = key,
                    UploadId = upload,
                    PartNumber = parts.Count + 1,
                    InputStream = body,
                    MD5Digest = digest,
                    UseChunkEncoding = false,
                },
                stop);
            parts.Add(new PartETag(parts.Count + 1, sent.ETag));
        }

        return parts;
    }
}
