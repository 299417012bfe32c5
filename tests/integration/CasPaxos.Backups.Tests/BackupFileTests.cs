using System.IO.Compression;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

/// <summary>Single files with a key. Acceptors in memory take no snapshots, so no file shows one moment.</summary>
public sealed class BackupFileTests : IDisposable
{
    private const int Count = 100;

    private readonly TestScope _scope = new();
    private readonly RegisterClient _source = MemoryCluster.Create();

    public BackupFileTests() => File.WriteAllText(KeyFile, $"{Guid.NewGuid():N}");

    private string KeyFile => _scope.PathOf("key");

    public void Dispose() => _scope.Dispose();

    [Theory]
    [InlineData("backup.jsonl")]
    [InlineData("backup.jsonl.gz")]
    public async Task A_restore_needs_the_key_and_for_a_torn_file_the_consent_to_a_loss(string name)
    {
        await _source.PutAsync(new("card"), "4111-1111"u8.ToArray());
        var target = MemoryCluster.Create();
        var path = (await new BackupAdmin(_source, KeyFile).BackupAsync(_scope.PathOf(name), new(), default)).Path;

        var locked = await Assert.ThrowsAsync<AdminException>(() => RestoreAsync(keyFile: null, acceptLoss: true));
        var torn = await Assert.ThrowsAsync<AdminException>(() => RestoreAsync(KeyFile, acceptLoss: false));
        await RestoreAsync(KeyFile, acceptLoss: true);

        Assert.Contains("It is encrypted", locked.Message);
        Assert.Contains("--accept-loss", torn.Message);
        var read = Assert.IsType<Outcome.Applied>(await target.GetAsync(new("card")));
        Assert.Equal("4111-1111"u8.ToArray(), read.Current.Payload.ToArray());
        await using var file = File.OpenRead(path);
        await using var plain = new DecryptingStream(file, BackupKeys.Read(KeyFile));
        using var lines = new StreamReader(
            Path.GetExtension(name) == ".gz" ? new GZipStream(plain, CompressionMode.Decompress) : plain);
        Assert.StartsWith("{\"format\":1,", await lines.ReadLineAsync());

        Task RestoreAsync(string? keyFile, bool acceptLoss) => new BackupAdmin(target).ImportAsync(
            new(path) { KeyFile = keyFile }, new() { AcceptLoss = acceptLoss }, isRestore: true, default);
    }

    [Theory]
    [InlineData(true, 0, Count, Count)]
    [InlineData(true, 1, 1, Count - 1)] // A kill in the last chunk.
    [InlineData(false, 0, Count, Count)]
    public async Task An_interrupted_file_is_continued_with_the_key(bool wasEncrypted, int lost, int least, int most)
    {
        var path = await InterruptAsync(wasEncrypted ? BackupKeys.Read(KeyFile) : null);
        var partial = await File.ReadAllBytesAsync($"{path}.partial");
        await File.WriteAllBytesAsync($"{path}.partial", partial[..^lost]);

        await new BackupAdmin(_source, KeyFile).BackupAsync(path, new() { Resume = true }, default);

        Assert.Equal(wasEncrypted, BackupCipher.IsEncrypted(new MemoryStream(partial)));
        await using var file = File.OpenRead(path);
        await using var plain = new DecryptingStream(file, BackupKeys.Read(KeyFile));
        Assert.InRange(new ExportSurvey(plain, wants: null, logs: null, default).Trailer.Registers, least, most);
    }

    [Fact]
    public async Task An_encrypted_file_is_not_continued_without_its_key()
    {
        var path = await InterruptAsync(BackupKeys.Read(KeyFile));
        var partial = await File.ReadAllBytesAsync($"{path}.partial");

        var refusal = await Assert.ThrowsAsync<AdminException>(
            () => new BackupAdmin(_source).BackupAsync(path, new() { Resume = true }, default));

        Assert.Contains("It is encrypted", refusal.Message);
        Assert.Equal(partial, await File.ReadAllBytesAsync($"{path}.partial"));
    }

    [Fact]
    public async Task The_admin_of_a_silo_writes_and_reads_with_the_key_of_the_silo()
    {
        var silo = await _scope.StartSiloAsync(silo => silo.Configure<CasPaxosOptions>(options =>
        {
            options.BackupDirectory = _scope.NewFolder();
            options.ContinuousBackupKeyFile = KeyFile;
        }));
        var admin = silo.Get<CasPaxosAdmin>();
        await silo.Get<IRegisterClient>().PutAsync(new("card"), "4111-1111"u8.ToArray());

        var backup = await admin.BackupAsync(_scope.PathOf("backup"));

        Assert.StartsWith("CPcrypt", await File.ReadAllTextAsync(backup.Path), StringComparison.Ordinal);
        Assert.Equal(1, (await admin.ImportAsync(new(backup.Path), new() { Prefix = "card" })).Unchanged);
    }

    /// <summary>Leaves registers that the cluster lacks, so a run that began again would have none.</summary>
    private async Task<string> InterruptAsync(BackupKeys? keys)
    {
        var path = _scope.PathOf("backup.jsonl");
        var header = await Exporter.DescribeAsync(_source, ExportKind.Backup, prefix: "", default);
        using var file = new ExportFile(path, header, resume: false, keys);
        await file.Writer.BeginAsync(header, default);
        await Assert.ThrowsAsync<IOException>(
            () => file.Writer.FinishAsync(ReadPages().ToAsyncEnumerable(), new(TimeProvider.System), default));
        return path;

        static IEnumerable<IReadOnlyList<ExportLine>> ReadPages()
        {
            yield return
            [
                .. Enumerable.Range(100, Count).Select(
                    static number => ExportLine.Of(new($"a/{number}"), new ETag(Guid.NewGuid(), 1), new byte[1000])),
            ];
            throw new IOException("The cluster is away.");
        }
    }
}
