using System.Runtime.Versioning;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>Uses <c>dotnet new caspaxos --store</c> as a new user does.</summary>
[Collection(CommandTests.OneAtATime)]
[UnsupportedOSPlatform("windows")]
public sealed class TemplateDatabaseTests
{
    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("mariadb", DatabaseProduct.MariaDb, "apt-get install mariadb-server")]
    [InlineData("postgres", DatabaseProduct.Postgres, "apt-get install postgresql")]
    public async Task The_application_runs_its_own_servers_hides_no_loss_and_initialises_no_others(
        string store, DatabaseProduct product, string remedy)
    {
        Skip.For(ReplicaServer.SkipReason);
        await using var shell = await NewUser.OpenShellAsync();
        await shell.SucceedAsync("dotnet nuget add source ~/caspaxos-feed && dotnet new install CasPaxos.Templates");
        Assert.DoesNotContain(": warning ", await shell.SucceedAsync(
            $"dotnet new caspaxos --store {store} -o 'a café/Shop' && cd 'a café/Shop' && dotnet build Shop.csproj"));
        await Precompiler.ApplyAsync(Path.Combine(shell.Folder.FullName, "a café/Shop/bin/Debug/net11.0"));
        var port = shell.Scope.NextPorts(10);
        var options = $"--urls=http://127.0.0.1:{port} --Orleans:Endpoints:SiloPort={port + 1} " +
            $"--Orleans:Endpoints:GatewayPort={port + 2} --LocalDatabases:Port={port + 3}";
        var (run, program) = ($"dotnet run --no-build -- {options}", $"dotnet bin/Debug/net11.0/Shop.dll {options}");
        var local = $"{program} --environment=Development";
        if (product == DatabaseProduct.Postgres && Processes.IsRoot)
        {
            await AssertRefusedAsync(shell, local, "as an ordinary user");
            await shell.SucceedAsync("chown -R postgres .");
            run = local = $"setpriv --reuid=postgres --regid=postgres --init-groups {local}";
        }

        await AssertRefusedAsync(shell, $"LocalDatabases__Programs=. {local}", remedy);
        await AssertRefusedAsync(shell, $"{local} --LocalDatabases:Port=65534", "is '65534'. Set it to a number");
        await DevelopAsync(shell, run, local, port);
        await DeployAsync(shell, program, product, port);
    }

    private static async Task DevelopAsync(PageShell shell, string run, string local, int port)
    {
        var (add, curl) = ($"-X POST 127.0.0.1:{port}/baskets/ada/apples", "curl -fsS");
        Assert.DoesNotMatch("warn: CasPaxos|fail: ", await shell.StartAsync(run, until: "Application started"));
        await AssertRefusedAsync(shell, local, "data/lock");
        Assert.Equal("""{"apples":1}""", await shell.SucceedAsync($"{curl} {add} && {curl} 127.0.0.1:{port}/items"));
        Assert.Contains("3 of 3", await shell.SucceedAsync($"{curl} -L 127.0.0.1:{port}/"));
        Assert.Equal([0], await shell.InterruptAsync());
        await AssertStoppedAsync();

        await shell.SucceedAsync($"{local} & {curl} --retry 170 --retry-connrefused --retry-delay 1 {add}; kill -9 $!");
        await shell.StartAsync(run, until: "Application started");
        Assert.Equal("""["apples","apples"]""", await shell.SucceedAsync($"{curl} 127.0.0.1:{port}/baskets/ada"));
        Assert.Equal([0], await shell.InterruptAsync());

        await AssertRefusedAsync(shell, $"rm -r data/db[12] && {local}", "are lost. To begin with empty databases");
        await AssertStoppedAsync();

        Task AssertStoppedAsync() => shell.SucceedAsync(
            $"for port in {{{port + 3}..{port + 5}}}; do if (: </dev/tcp/127.0.0.1/$port); then exit 1; fi; done");
    }

    /// <summary>Only paths differ from the production settings.</summary>
    private static async Task DeployAsync(PageShell shell, string program, DatabaseProduct product, int port)
    {
        var (folder, root) = (shell.Folder.CreateSubdirectory("machine").FullName, TestCertificate.Root());
        var silo = root.Issue("silo.example");
        var servers = await ReplicaServer.StartAllAsync(shell.Scope, [product, product, product]);
        (string, string)[] files =
        [
            ("ca.crt", root.Pem), ("tls.crt", silo.Pem), ("tls.key", silo.Key),
            .. servers.Select((server, slot) => ($"db{slot}", $"{server.ConnectionString}\n")),
        ];
        foreach (var (name, text) in files)
        {
            await File.WriteAllTextAsync(Path.Combine(folder, name), text);
        }

        await shell.SucceedAsync($"""
            sed -Ei 's#/run/secrets|/etc/tls#{folder}#g; s#s3://[^"]*#{folder}/backups#' appsettings.Production.json
            for name in cluster ops backup-key; do (umask 077; openssl rand -hex 32 >~/machine/$name); done
            """);

        await shell.StartAsync(
            $"{program} --CasPaxos:Slot=0 --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1",
            until: "No replica says which cluster it belongs to");

        Assert.EndsWith("""["pears"]""", await shell.SucceedAsync($"""
            CASPAXOS_DIRECT=$(cat ~/machine/db[012] | paste -sd '|') \
              dotnet '{Checkout.PathOf("client", "bin", "Release", "net11.0", "caspaxos-cli.dll")}' init
            curl -fs --retry 180 --retry-delay 1 127.0.0.1:{port}/health/ready
            curl -fsS -X POST 127.0.0.1:{port}/baskets/ada/pears && curl -fsS 127.0.0.1:{port}/baskets/ada
            """));
    }

    private static async Task AssertRefusedAsync(PageShell shell, string command, string reason)
    {
        var (exitCode, printed) = await shell.RunAsync(command);
        Assert.True(exitCode == 1 && printed.Contains(reason, StringComparison.Ordinal), $"{command}\n{printed}");
    }
}
