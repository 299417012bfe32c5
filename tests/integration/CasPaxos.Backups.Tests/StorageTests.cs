using System.Security.Cryptography;
using Azure.Storage.Blobs;
using Azure.Storage.Sas;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

/// <summary>What every storage must do, on real servers.</summary>
[Collection(nameof(Environment))]
public sealed class StorageTests
{
    private const string Connection = "AZURE_STORAGE_CONNECTION_STRING";

    private static readonly string Folder = $"{Guid.NewGuid()}/";

    [Fact]
    public async Task A_folder_keeps_files()
    {
        using var folder = new TemporaryFolder("caspaxos-place-");
        await CheckAsync($" '{folder.PathOf("our shop")}' ", files: 3, largeBytes: 100_000);
    }

    [Fact]
    public void A_file_that_would_fill_the_disk_is_refused()
    {
        var folder = Path.GetTempPath();

        var refusal = Assert.Throws<IOException>(
            () => FolderStorage.RequireRoom(folder, new DriveInfo(folder).TotalSize));

        Assert.Contains("Free some space", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task S3_keeps_more_files_than_a_page_and_one_in_several_parts_and_refuses_a_wrong_secret()
    {
        Skip.For(ObjectServer.S3SkipReason);
        await using var server = await ObjectServer.StartS3Async();
        ObjectServer.S3Credentials.ToList().ForEach(one => Environment.SetEnvironmentVariable(one.Key, one.Value));
        var place = ObjectServer.S3PlaceOf(server.Port);

        await CheckAsync(place, files: 1_050, largeBytes: 40_000_000);

        Assert.Contains(
            "NoSuchBucket", await FailAsync(place.Replace("//backups", "//other")), StringComparison.Ordinal);
        Environment.SetEnvironmentVariable("AWS_SECRET_ACCESS_KEY", "another secret");
        Assert.Contains("SignatureDoesNotMatch", await FailAsync(place), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Azure_keeps_more_files_than_a_page_and_one_in_several_blocks_and_refuses_an_expired_signature()
    {
        Skip.For(ObjectServer.AzureSkipReason);
        await using var server = await ObjectServer.StartAzureAsync();
        Environment.SetEnvironmentVariable(Connection, ObjectServer.AzureConnectionOf(server.Port));
        var container = new BlobContainerClient(
            ObjectServer.AzureConnectionOf(server.Port), "backups", new(BlobClientOptions.ServiceVersion.V2024_11_04));
        await container.CreateAsync();

        await CheckAsync("azure://backups/our shop", files: 1_050, largeBytes: 40_000_000);
        await CheckAsync(Signed(TimeSpan.FromHours(1)), files: 3, largeBytes: 1_000);

        Assert.Contains("ContainerNotFound", await FailAsync("azure://other"), StringComparison.Ordinal);
        var expired = await FailAsync(Signed(TimeSpan.FromHours(-1)));
        Assert.Contains("has refused", expired, StringComparison.Ordinal);
        Assert.DoesNotContain("sig=", $"{expired} {new BackupPlace(Signed(TimeSpan.Zero))}", StringComparison.Ordinal);

        string Signed(TimeSpan valid) => $"{container.Uri}/signed" +
            container.GenerateSasUri(BlobContainerSasPermissions.All, DateTimeOffset.UtcNow + valid).Query;
    }

    [Theory]
    [InlineData("gs://bucket", "unknown scheme 'gs'")]
    [InlineData("s3:/bucket", "is no place")]
    [InlineData("s3://key:secret@bucket", "'s3://bucket' is not a valid address, or contains a login")]
    [InlineData("s3://bucket?endpont=http://127.0.0.1:1", "region=NAME and endpoint=")]
    [InlineData("s3://127.0.0.1:8333/bucket", "must be s3://BUCKET/PREFIX")]
    [InlineData("https://bucket.s3.amazonaws.com/shop", "Write it as s3://BUCKET/PREFIX")]
    [InlineData("https://account.blob.core.windows.net", "must name an Azure container")]
    [InlineData("azure://backups", Connection)]
    public void A_wrong_place_is_refused_at_once(string place, string message)
    {
        Environment.SetEnvironmentVariable(Connection, null);

        var refusal = Assert.Throws<FormatException>(() => new BackupPlace(place));

        Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
    }

    internal static async Task<string> FailAsync(string place)
    {
        using var storage = new BackupPlace(place).Open();
        return (await Assert.ThrowsAsync<IOException>(() => storage.ListAsync("", default))).Message;
    }

    private static async Task CheckAsync(string place, int files, int largeBytes)
    {
        using var storage = new BackupPlace(place).Open();
        Assert.Empty(await storage.ListAsync("", default));
        var (large, copy) = (RandomNumberGenerator.GetBytes(largeBytes), new MemoryStream());
        var content = new MemoryStream(large);

        await storage.CreateAsync($"{Guid.NewGuid()}/other", new MemoryStream([1]), default);
        await storage.CreateAsync($"{Folder}large", content, default);
        await Parallel.ForAsync(0, files, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (i, token) =>
            await storage.CreateAsync($"{Folder}{i}", new MemoryStream([1, 2]), token));
        await storage.DeleteAsync($"{Folder}0", default);
        await storage.DeleteAsync($"{Folder}0", default);
        await storage.ReadAsync($"{Folder}large", copy, default);

        Assert.True(content.CanRead && large.AsSpan().SequenceEqual(copy.ToArray()));
        Assert.Equal(
            Enumerable.Range(1, files - 1).Select(i => ($"{Folder}{i}", 2L))
                .Append(($"{Folder}large", largeBytes)).Order(),
            (await storage.ListAsync(Folder, default)).Order());
        Assert.Equal(files + 1, (await storage.ListAsync("", default)).Count);
        await Assert.ThrowsAnyAsync<IOException>(() => storage.ReadAsync($"{Folder}0", new MemoryStream(), default));
    }
}
