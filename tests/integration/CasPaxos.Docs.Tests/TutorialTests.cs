using System.Net;
using System.Runtime.Versioning;
using System.Text.RegularExpressions;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// Follows the tutorial as a new user: in an empty home folder outside the checkout, with the real SDK, the packed
/// packages and the installed tools. Only the ports differ from the page.
/// </summary>
[Collection(CommandTests.OneAtATime)]
[UnsupportedOSPlatform("windows")]
public sealed partial class TutorialTests(ITestOutputHelper output)
{
    internal const string Page = "docs/getting-started.md";

    /// <summary>The ports of the page, without their last digits.</summary>
    private static readonly string[] Ports = ["127.0.0.1:707", "127.0.0.1:808", "SiloPort=1111", "GatewayPort=3000"];

    /// <summary>What the block with a command must print.</summary>
    private static readonly Dictionary<string, string> Prints = new()
    {
        ["caspaxos init"] = "3 replicas, 2 must promise, 2 must accept",
        ["--no-build apples"] = "apples",
        ["caspaxos status"] = "quorum: yes (2 of 3 replicas serve",
        ["/baskets/ada"] = """["apples"]""",
    };

    private Dictionary<string, string> _ports = [];

    /// <summary>The tutorial of a release runs too, unless another one has the same commands and files.</summary>
    public static TheoryData<string> Manuals =>
    [
        .. Manual.All.DistinctBy(manual => string.Join('\0', manual.BlocksOf(Page).Select(block => block.Text)
            .Concat(SourceFile().Matches(manual.Texts[Page]).Select(file => file.Value)))).Select(one => one.Name),
    ];

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Manuals))]
    public async Task A_new_user_gets_from_the_packages_to_a_backup_of_a_cluster_that_has_lost_a_node(string manual)
    {
        await using var shell = await NewUser.OpenShellAsync();
        _ports = Ports.ToDictionary(
            written => written, written => $"{written.TrimEnd([.. "0123456789"])}{shell.Scope.NextPorts(10) / 10}");
        var shop = Path.Combine(shell.Folder.FullName, "shop");
        var (blocks, seen) = (Manual.Named(manual).BlocksOf(Page), new List<string>());
        Assert.Matches("^dotnet pack .*-o ~/caspaxos-feed$", blocks[0].Text); // The shell already has that feed.

        foreach (var block in blocks.Skip(1))
        {
            await PrepareAsync(Manual.Named(manual), block, shop);
            var (exitCode, printed) = await shell.RunAsync(Fill(block.Text), TimeSpan.FromMinutes(10));
            output.WriteLine($"{block.Text}\n{printed}");
            Assert.True(exitCode == 0, $"{Page}:{block.Line} ended with {exitCode}:\n{printed}\n{Logs(shop)}");
            Assert.DoesNotContain(": warning ", printed);
            foreach (var (command, text) in Prints.Where(one => block.Text.Contains(one.Key)))
            {
                Assert.Contains(text, printed);
                seen.Add(command);
            }
        }

        Assert.Equal(Prints.Keys, seen);
        Assert.Contains("/ada/", await File.ReadAllTextAsync(Path.Combine(shop, "shop.jsonl")));
        Assert.DoesNotContain("[6100]", Logs(shop)); // A setting without an effect.
        var silo = await shell.RunAsync("caspaxos-silo run --Silo:SiloPort=0");
        Assert.True(silo.ExitCode == 1 && silo.Printed.Contains("Silo:SiloPort"), silo.Printed);
    }

    /// <summary>Does what the page asks for between the previous block and this one.</summary>
    private async Task PrepareAsync(Manual manual, CommandBlock block, string shop)
    {
        if (block.Text.Contains("dotnet build"))
        {
            foreach (Match file in SourceFile().Matches(manual.Texts[Page]))
            {
                await File.WriteAllTextAsync(Path.Combine(shop, file.Groups["name"].Value), file.Groups["code"].Value);
            }
        }
        else if (block.Text.Contains("kill -9"))
        {
            using var browser = new HttpClient(new SocketsHttpHandler { CookieContainer = new CookieContainer() });
            var console = Fill("http://127.0.0.1:8080/console");
            using var form = new FormUrlEncodedContent(
                [new("token", await File.ReadAllTextAsync(Path.Combine(shop, "admin-token")))]);
            using var signedIn = await browser.PostAsync(new Uri($"{console}/sign-in"), form);
            Assert.Contains("3 of 3 replicas serve", await browser.GetStringAsync(new Uri(console)));
            Assert.Contains("ada", await browser.GetStringAsync(new Uri($"{console}/grains?type=basket")));
        }
    }

    private static string Logs(string shop) =>
        Directory.Exists(shop) ? string.Join('\n', Directory.GetFiles(shop, "*.log").Select(File.ReadAllText)) : "";

    private string Fill(string text) => _ports.Aggregate(text, (filled, port) => filled.Replace(port.Key, port.Value));

    [GeneratedRegex(@"```csharp\n(?<code>// (?<name>\S+\.cs)\n.*?)```", RegexOptions.Singleline)]
    private static partial Regex SourceFile();
}
