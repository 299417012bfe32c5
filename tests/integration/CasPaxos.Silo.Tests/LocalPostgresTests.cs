using System.Text.RegularExpressions;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>
/// The development cluster of <c>local --store postgres</c>. CasPaxos.Docs.Tests tests the one with embedded stores.
/// </summary>
[Trait("Category", "Slow")]
public sealed partial class LocalPostgresTests
{
    [SkippableFact]
    public async Task A_local_cluster_in_PostgreSQL_serves_and_leaves_nothing_running_and_its_folder_to_its_kind()
    {
        SiloFixture.Need();

        // Not a private folder: PostgreSQL refuses to run as root, and needs access as another user.
        var folder = Directory.CreateDirectory(Path.Combine(Path.GetTempPath(), $"caspaxos-data-{Guid.NewGuid():n}"));
        try
        {
            await using var local = Start(folder, "--store postgres");
            await Eventually.HoldsAsync(() => local.Id is null
                ? throw new InvalidOperationException(local.ReadLog())
                : Task.FromResult(local.ReadLog().Contains("Ctrl-C", StringComparison.Ordinal)));
            using var http = new HttpClient();
            var token = await File.ReadAllTextAsync(Path.Combine(folder.FullName, "token"));
            http.DefaultRequestHeaders.Authorization = new("Bearer", token);
            var register = new Uri(new Uri(HttpUrl().Match(local.ReadLog()).Value), "registers/kept");

            using var put = await http.PutAsync(register, new StringContent("kept"));
            var exitCode = await local.StopAsync();
            await using var other = Start(folder, "--store embedded");
            var refused = await other.WaitForExitAsync();

            Assert.True(put.IsSuccessStatusCode, put.ToString());
            Assert.Equal((0, 1), (exitCode, refused));
            Assert.Contains("--store postgres", other.ReadLog(), StringComparison.Ordinal);
            Assert.Empty(Directory.EnumerateFiles(folder.FullName, "postmaster.pid", SearchOption.AllDirectories));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static SiloProcess Start(DirectoryInfo folder, string options) => SiloProcess.Start(
        new Dictionary<string, string> { ["CASPAXOS_CONTEXT"] = Path.Combine(folder.FullName, "context.json") },
        Path.Combine(folder.FullName, $"{Guid.NewGuid():n}.out"),
        $"local --data {folder.FullName} {options}");

    [GeneratedRegex("http://127.0.0.1:[0-9]+/")]
    private static partial Regex HttpUrl();
}
