using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Silo.Tests;

/// <summary>The programs on a disk that answers syncs with EIO.</summary>
public sealed class FailedSyncTests : IDisposable
{
    private const string Failed = "could not be synced to the disk: Input/output error";

    private readonly TemporaryFolder _folder = new("caspaxos-sync-");

    private string Fault => _folder.PathOf("fault");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_check_of_a_disk_fails()
    {
        Skip.For(DiskShim.SkipReason);
        await File.WriteAllTextAsync(Fault, "*");

        var (exitCode, output) = await RunAsync(
            "check", "perf", "--directory", _folder.PathOf(), "--seconds", "1", "--allow-any-file-system");

        Assert.NotEqual(0, exitCode);
        Assert.Contains(Failed, output, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_backup_or_export_fails_and_leaves_no_file_and_the_last_good_backup_stays()
    {
        Skip.For(DiskShim.SkipReason);
        var (node, backups) = (new Uri($"http://127.0.0.1:{FreePorts.Next()}"), _folder.PathOf("backups"));
        await using var silo = await LoneNode.StartAsync(
            _folder,
            node,
            await DiskShim.FailingAsync(Fault),
            ("CasPaxos:BackupDirectory", backups),
            ("CasPaxos:BackupInterval", "00:00:01"),
            ("CasPaxos:BackupsKept", "1"));
        await silo.WaitForLogAsync($"Wrote {backups}");

        await FailAsync("*.partial");
        await silo.WaitForLogAsync($".partial {Failed}");
        var good = Assert.Single(Directory.GetFiles(backups, "*.gz"));
        await FailAsync("*/backups");
        await silo.WaitForLogAsync($"backups {Failed}");
        await Eventually.HoldsAsync(() => Task.FromResult(Directory.GetFiles(backups) is [var only] && only == good));

        var exports = Directory.CreateDirectory(_folder.PathOf("exports")).FullName;
        foreach (var failing in (string[])["*.partial", "*/exports"])
        {
            await FailAsync(failing);
            var (exitCode, output) = await RunAsync(
                "export", Path.Combine(exports, "all.jsonl"), "--direct", node.GetLeftPart(UriPartial.Authority));

            Assert.NotEqual(0, exitCode);
            Assert.Contains(Failed, output, StringComparison.Ordinal);
            Assert.Empty(Directory.GetFiles(exports)); // A resumed export would trust what the cache shows of it.
        }
    }

    /// <summary>Changes the pattern in one step, so that no backup succeeds in between.</summary>
    private async Task FailAsync(string pattern)
    {
        await File.WriteAllTextAsync($"{Fault}.next", pattern);
        File.Move($"{Fault}.next", Fault, overwrite: true);
    }

    private async Task<(int ExitCode, string Output)> RunAsync(params string[] arguments)
    {
        var program = Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll");
        await using var client = new LoggedProcess(
            _folder.PathOf($"{Guid.NewGuid():n}.log"),
            [.. await DiskShim.FailingAsync(Fault), "dotnet", program, .. arguments, "--timeout", "60"],
            new Dictionary<string, string>
            {
                ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret,
                ["CASPAXOS_CONTEXT"] = _folder.PathOf("context"),
            });
        client.Start();
        return (await client.WaitForExitAsync(), client.ReadLog());
    }
}
