using System.Formats.Tar;
using System.IO.Compression;
using CasPaxos.Client.Tests;
using CasPaxos.Testing;

namespace CasPaxos.Migration.Tests;

/// <summary>The three databases of one sample; see Samples/Writer.cs.</summary>
internal sealed record Sample(PostgresServer Server, string Release, string Cluster, string Prefix)
{
    public const string First = "b524865";
    public const string Second = "5e1264c";

    /// <summary>The default run opens the samples of this release, and of the first.</summary>
    public const string Last = "2300610";

    public static readonly int[] Slots = [0, 1, 2];

    /// <summary>How many slots are databases. The others are in grain storage.</summary>
    public int Databases => Cluster switch { "postgres" => 3, "mixed" => 2, _ => 0 };

    /// <summary>The login of the connection strings, as text to add to them.</summary>
    public string Login { get; init; } = "";

    public static string PathOf(params string[] parts) =>
        Checkout.PathOf(["tests", "integration", "CasPaxos.Migration.Tests", "Samples", .. parts]);

    /// <summary>The releases whose samples include a file.</summary>
    public static IEnumerable<string> ReleasesWith(string file) => Directory
        .GetFiles(PathOf(), file, SearchOption.AllDirectories).Select(one => new FileInfo(one).Directory!.Name);

    public static async Task ExtractAsync(string release, string archive, string folder)
    {
        await using var content = new GZipStream(File.OpenRead(PathOf(release, archive)), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(content, folder, overwriteFiles: true);
    }

    /// <summary>The ETags that the release returned when it wrote the sample, by key.</summary>
    public static Dictionary<string, string> ETagsOf(string release, string cluster) =>
        File.ReadLines(PathOf(release, "expected.txt")).Select(line => line.Split('\t'))
            .Where(fields => fields[0] == cluster).ToDictionary(fields => fields[1], fields => fields[2]);

    public string Database(int slot) => $"{Prefix}{slot}";

    public string ConnectionString(int slot) => Server.ConnectionString(Database(slot)) + Login;

    public Task<object?> ExecuteAsync(int slot, string sql) => Server.ExecuteAsync(sql, Database(slot));

    public string[] Direct(params int[] slots) =>
        ["--allow-shared-server", .. slots.SelectMany(slot => new[] { "--direct", ConnectionString(slot) })];

    /// <summary>Runs a command on all three databases.</summary>
    public Task<CliResult> RunAsync(params string[] arguments) => RunAsync(Slots, arguments);

    public Task<CliResult> RunAsync(int[] slots, params string[] arguments) =>
        Cli.RunAsync([.. arguments, .. Direct(slots)]);

    /// <summary>A digest of all rows and identities, to show that nothing has changed.</summary>
    public async Task<string> DigestAsync() => string.Join(' ', await Task.WhenAll(Slots.Select(slot => ExecuteAsync(
        slot,
        "SELECT md5(string_agg(r::text, '' ORDER BY key) || (SELECT i::text FROM caspaxos.identity AS i)) " +
        "FROM caspaxos.register AS r"))));
}

internal static class CliAssertions
{
    /// <summary>Asserts the exit code, and that the output or the messages contain a text.</summary>
    public static CliResult Ends(this CliResult result, int exitCode, string text = "")
    {
        Assert.True(result.ExitCode == exitCode && $"{result}".Contains(text, StringComparison.Ordinal), $"{result}");
        return result;
    }
}
