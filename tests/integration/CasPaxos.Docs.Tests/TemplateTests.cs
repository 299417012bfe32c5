using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>Uses <c>dotnet new caspaxos</c> as a new user does.</summary>
[Collection(CommandTests.OneAtATime)]
[UnsupportedOSPlatform("windows")]
public sealed class TemplateTests
{
    /// <summary>No namespace can have this name.</summary>
    private const string Name = "2nd-café store";

    private static readonly string Source = Checkout.PathOf("templates", "caspaxos");

    [Theory]
    [InlineData("", "", "needs no database")]
    [InlineData("--store mariadb", "MariaDbServer.cs", "install mariadb-server")]
    [InlineData("--store postgres", "PostgresServer.cs", "install postgresql")]
    public async Task The_application_gets_its_name_everywhere_and_only_the_files_of_its_store(
        string option, string server, string readme)
    {
        await using var shell = PageShell.OfNewUser(packages: "");

        await RunAsync(shell, $"dotnet new install '{Source}' && dotnet new caspaxos -o '{Name}' {option}");

        var folder = Path.Combine(shell.Folder.FullName, Name);
        var servers = Directory.GetFiles(folder, "*Server.cs", SearchOption.AllDirectories).Select(Path.GetFileName);
        Assert.Equal(server, string.Join(' ', servers));
        Assert.Contains(readme, await File.ReadAllTextAsync(Path.Combine(folder, "README.md")));
        var projects = XDocument.Load(Path.Combine(folder, $"{Name}.slnx")).Descendants("Project")
            .Select(project => Path.Combine(folder, project.Attribute("Path")!.Value));
        Assert.Equal(Directory.GetFiles(folder, "*.csproj", SearchOption.AllDirectories).Order(), projects.Order());
        Assert.All(
            Directory.GetFiles(folder, "*", SearchOption.AllDirectories),
            file => Assert.DoesNotContain("shop", File.ReadAllText(file), StringComparison.OrdinalIgnoreCase));

        // The engine of templates would evaluate the conditions of this file, and remove them.
        Assert.Equal(
            await File.ReadAllTextAsync(Path.Combine(Source, "Container.targets")),
            await File.ReadAllTextAsync(Path.Combine(folder, "Container.targets")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_application_is_precompiled_for_a_named_platform_and_otherwise_stays_portable()
    {
        await using var shell = PageShell.OfNewUser(packages: "");
        await RunAsync(shell, $"dotnet new install '{Source}' && dotnet new caspaxos -o '{Name}' && cd '{Name}'");
        var ask = $"dotnet msbuild '{Name}.csproj' -p:_IsPublishing=true -getProperty:PublishReadyToRun";

        Assert.Equal("true", (await RunAsync(shell, $"{ask} -p:RuntimeIdentifier=linux-arm64")).Trim());
        Assert.Equal("", (await RunAsync(shell, ask)).Trim());
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task The_application_keeps_its_data_passes_its_test_and_runs_on_Windows_and_in_production()
    {
        await using var shell = await NewUser.OpenShellAsync();
        var port = shell.Scope.NextPorts(10);
        var blocks = CommandBlock.Find("README.md", File.ReadAllLines(Path.Combine(Source, "README.md")))
            .Select(block => block.Text.Replace("localhost:5080", $"127.0.0.1:{port}")).ToList();
        var run = $"{blocks[0]} -- --urls=http://127.0.0.1:{port} " +
            $"--Orleans:Endpoints:SiloPort={port + 1} --Orleans:Endpoints:GatewayPort={port + 2}";
        await RunAsync(shell, "dotnet nuget add source ~/caspaxos-feed && dotnet new install CasPaxos.Templates");
        await RunAsync(shell, $"dotnet new caspaxos -o '{Name}' && cd '{Name}'");

        foreach (var expected in (string[])["""["apples"]{"apples":1}""", """["apples","apples"]{"apples":2}"""])
        {
            var started = await shell.StartAsync(run, until: "Application started");
            Assert.False(Regex.IsMatch(started, ": warning |warn: CasPaxos|fail: "), started);
            Assert.Equal(expected, await RunAsync(shell, blocks[1].Replace("curl", "curl -fsS")));
            Assert.Contains("1 of 1", await RunAsync(shell, $"curl -fsSL http://127.0.0.1:{port}/"));
            Assert.Equal([0], await shell.InterruptAsync());
        }

        Assert.Matches("Failed: +0, Passed: +1,", await RunAsync(shell, $"DOTNET_CLI_UI_LANGUAGE=en {blocks[2]}"));
        await RunAsync(shell, $"dotnet msbuild '{Name}.csproj' -t:AddCaspaxosCommand -p:PublishDir=$HOME/image/");
        await DeployAsync(shell);
        await RunOnWindowsAsync(Path.Combine(shell.Folder.FullName, Name, "bin", "Debug", "net11.0", $"{Name}.dll"));
    }

    private static async Task RunOnWindowsAsync(string assembly)
    {
        Skip.For(WindowsMachine.SkipReason);
        await using var scope = new TestScope();
        var windows = scope.AddServer(new WindowsMachine());
        await windows.InstallAsync("app", assembly);
        var port = scope.NextPorts(10);
        foreach (var start in (int[])[1, 2])
        {
            await using var app = windows.Start(
                $"exec app --environment=Development --urls=http://127.0.0.1:{port} " +
                $"--Orleans:Endpoints:SiloPort={port + 1} --Orleans:Endpoints:GatewayPort={port + 2}");
            await Eventually.HoldsAsync(() => Task.FromResult(app.Id is null || app.ReadLog().Contains("listening")));
            Assert.True(app.Id is not null, app.ReadLog());

            Assert.Equal($$"""{"plums":{{start}}}""", await windows.RunAsync(
                $"curl -fsS -X POST 127.0.0.1:{port}/baskets/ada/plums && curl -fsS 127.0.0.1:{port}/items"));
        }
    }

    /// <summary>
    /// Only addresses and paths differ from the production settings, and the nodes share a machine. The command is the
    /// one that goes into the image.
    /// </summary>
    private static async Task DeployAsync(PageShell shell)
    {
        var (folder, root) = (shell.Folder.CreateSubdirectory("machine").FullName, TestCertificate.Root());
        var (silo, operators) = (root.Issue("silo.example", days: 25), root.Issue("ops.example"));
        await File.WriteAllTextAsync(Path.Combine(folder, "ca.crt"), root.Pem);
        await File.WriteAllTextAsync(Path.Combine(folder, "tls.crt"), silo.Pem);
        await File.WriteAllTextAsync(Path.Combine(folder, "tls.key"), silo.Key);
        await File.WriteAllTextAsync(Path.Combine(folder, "ops.pem"), operators.Pem + operators.Key);
        var node = shell.Scope.NextPorts(30) / 10;
        var (http, orleans) = (node + 1, node + 2);

        var printed = await RunAsync(shell, $$"""
            cd ~/machine && cp ~/'{{Name}}'/appsettings.json .
            sed -E 's#/run/secrets/|/etc/tls/##; s#s3://[^"]*#backups#; s#node(.):7070#127.0.0.1:{{node}}\1#g' \
              ~/'{{Name}}'/appsettings.Production.json >appsettings.Production.json
            for name in cluster client ops backup-key; do (umask 077; openssl rand -hex 32 >$name); done
            export CasPaxos__Cluster__AllowSharedServer=true CasPaxos__Cluster__AllowAnyFileSystem=true
            for i in 0 1 2; do
              dotnet ~/'{{Name}}/bin/Debug/net11.0/{{Name}}.dll' --Silo:HttpUrl=http://127.0.0.1:{{http}}$i \
                --CasPaxos:Cluster:Node=https://127.0.0.1:{{node}}$i --CasPaxos:Cluster:Zone=zone-$i \
                --CasPaxos:Cluster:DataDirectory=node$i --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1 \
                --Orleans:Endpoints:SiloPort={{orleans}}$i --Orleans:Endpoints:GatewayPort={{orleans}}$((i + 5)) &
            done
            export CASPAXOS_TLS_CA=ca.crt CASPAXOS_TLS_HOST=silo.example
            ~/image/cli/caspaxos init --direct "$(echo https://127.0.0.1:{{node}}{0,1,2})" --secret-file cluster \
              --tls-certificate tls.crt --tls-key tls.key --allow-shared-server
            for i in 0 1 2; do curl -fs --retry 180 --retry-delay 1 http://127.0.0.1:{{http}}$i/health/ready; done
            curl -fsS -X POST http://127.0.0.1:{{http}}0/baskets/ada/pears
            curl -fsS http://127.0.0.1:{{http}}1/items
            check() {
              ~/image/cli/caspaxos check production --nodes https://127.0.0.1:{{node}}0 --secret-file client \
                --cluster-id "$(sed -n 's/.*"ClusterId": "\(.*\)"/\1/p' appsettings.json)" --token-file ops \
                --tls-certificate ops.pem --timeout 60 --skip replicas,spare,disks,backup,settings
            }
            # Any silo may answer, and each new one compares the clocks at its own time. So the last answer counts.
            until check | tee answer; do grep -q 'not measured yet' answer || exit; sleep 2; done
            """);

        Assert.Contains("""{"pears":1}""", printed);
        Assert.Matches("tls +pass", printed);
    }

    private static async Task<string> RunAsync(PageShell shell, string commands)
    {
        var printed = await shell.SucceedAsync(commands);
        Assert.False(printed.Contains(": warning "), $"{commands}\n{printed}");
        return printed;
    }
}
