using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>Follows the readme of <c>dotnet new caspaxos</c> as a new user, on the packed packages.</summary>
[Collection(CommandTests.OneAtATime)]
[UnsupportedOSPlatform("windows")]
public sealed class TemplateTests
{
    /// <summary>No namespace can have this name.</summary>
    private const string Name = "2nd-café shop";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_application_runs_keeps_its_data_and_passes_its_test()
    {
        await using var shell = await NewUser.OpenShellAsync();
        var (port, readme) = (FreePorts.NextTen(), Checkout.PathOf("templates", "caspaxos", "README.md"));
        var blocks = CommandBlock.Find("README.md", File.ReadAllLines(readme))
            .Select(block => $"cd ~/'{Name}'\n" + block.Text.Replace("localhost:5080", $"127.0.0.1:{port}")).ToList();
        var run = $"{blocks[0]} -- --urls=http://127.0.0.1:{port} " +
            $"--Orleans:Endpoints:SiloPort={port + 1} --Orleans:Endpoints:GatewayPort={port + 2}";
        await RunAsync("dotnet nuget add source ~/caspaxos-feed && dotnet new install CasPaxos.Templates");
        await RunAsync($"dotnet new caspaxos -o ~/'{Name}'");

        foreach (var expected in (string[])["""["apples"]{"apples":1}""", """["apples","apples"]{"apples":2}"""])
        {
            var started = await shell.StartAsync(run, until: "Application started");
            Assert.False(Regex.IsMatch(started, ": warning |warn: CasPaxos|fail: "), started);
            Assert.Equal(expected, await RunAsync(blocks[1].Replace("curl", "curl -fsS")));
            Assert.Contains("1 of 1", await RunAsync($"curl -fsSL http://127.0.0.1:{port}/"));
            Assert.Equal([0], await shell.InterruptAsync());
        }

        Assert.Matches(@"Failed: +0, Passed: +1,", await RunAsync($"export DOTNET_CLI_UI_LANGUAGE=en\n{blocks[2]}"));

        async Task<string> RunAsync(string commands)
        {
            var (exitCode, printed) = await shell.RunAsync(commands, Patience);
            Assert.True(exitCode == 0 && !printed.Contains(": warning "), $"{commands}\n{printed}");
            return printed;
        }
    }
}
