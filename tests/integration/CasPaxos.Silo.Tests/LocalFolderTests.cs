using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary><c>caspaxos-silo local --data</c> initialises a folder once (rule 18).</summary>
public sealed class LocalFolderTests : IDisposable
{
    private const string Marker = "local-cluster.txt";

    private readonly TemporaryFolder _folder = new("caspaxos-local-folder-");

    private string Data => _folder.PathOf("data");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(Marker)]
    [InlineData("silo-0.log")] // All that a version without the marker leaves.
    public async Task A_folder_that_has_lost_its_stores_is_refused(string trace)
    {
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(Data).FullName, trace), "text");

        await AssertRefusedAsync("3 stores are lost");
        await AssertRefusedAsync("delete the folder");

        Assert.Equal([Path.Combine(Data, trace)], Directory.GetFileSystemEntries(Data));
    }

    [Theory]
    [InlineData("")]
    [InlineData("--date ")]
    public async Task A_folder_without_its_option_is_refused_because_its_data_would_not_be_kept(string option)
    {
        await AssertRefusedAsync("write --data before its folder", option, ExitCodes.WrongSettings);

        Assert.False(Directory.Exists(Data));
    }

    [Fact]
    public async Task A_new_folder_gets_a_cluster_and_its_marker()
    {
        await using var local = Start();
        await local.WaitForLogAsync("Ctrl-C stops everything.");

        Assert.Equal(0, await local.StopAsync());
        Assert.NotEmpty(await File.ReadAllTextAsync(Path.Combine(Data, Marker)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_folder_keeps_its_cluster_also_without_a_marker_and_is_not_initialised_again()
    {
        await using (var first = Start())
        {
            await first.WaitForLogAsync("Ctrl-C stops everything.");
            await AssertRefusedAsync("is in use");
            Assert.Equal(0, await first.StopAsync());
        }

        File.Delete(Path.Combine(Data, Marker));
        await using (var second = Start())
        {
            await second.WaitForLogAsync("Ctrl-C stops everything.");
            Assert.Equal(0, await second.StopAsync());
        }

        Assert.NotEmpty(await File.ReadAllTextAsync(Path.Combine(Data, Marker)));
        Array.ForEach(Directory.GetDirectories(Data), node => Directory.Delete(node, recursive: true));
        await AssertRefusedAsync("3 stores are lost");
    }

    /// <summary>Many companies set a proxy. This one refuses all connections, and must not be used.</summary>
    private SiloProcess Start(string option = "--data ") => SiloProcess.Start(
        new Dictionary<string, string>
        {
            ["CASPAXOS_CONTEXT"] = _folder.PathOf("context"),
            ["http_proxy"] = $"http://127.0.0.1:{FreePorts.Next()}",
            ["no_proxy"] = "nothing.test",
        },
        _folder.PathOf($"{Guid.NewGuid():n}.log"),
        $"local {option}{Data}");

    private async Task AssertRefusedAsync(string reason, string option = "--data ", int expected = ExitCodes.NotStarted)
    {
        await using var local = Start(option);
        await Eventually.HoldsAsync(() => Task.FromResult(
            local.Id is null || local.ReadLog().Contains("Ctrl-C", StringComparison.Ordinal)));
        var exitCode = local.Id is null ? await local.WaitForExitAsync() : await local.StopAsync();

        Assert.Contains(reason, local.ReadLog(), StringComparison.Ordinal);
        Assert.Equal(expected, exitCode);
    }
}
