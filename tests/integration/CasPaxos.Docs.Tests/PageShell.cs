using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// The terminal of a reader who begins at the top of a page: later blocks see the variables that earlier ones export.
/// It works in the checkout, but writes everything into its own folder. It runs the programs of the checkout as they
/// were built.
/// </summary>
[UnsupportedOSPlatform("windows")]
internal sealed class PageShell : IAsyncDisposable, ILeftover
{
    private readonly List<Process> _running = [];
    private readonly List<int> _background = []; // Process groups that blocks have left running.
    private bool _isInCheckout = true;

    public PageShell()
    {
        // All users may enter this folder, because PostgreSQL refuses to run as root, and needs access.
        Folder = new DirectoryInfo(Scope.PathOf());
        File.SetUnixFileMode(Folder.FullName, (UnixFileMode)0b111_111_111);
        File.WriteAllText(Exported, "");
        File.SetUnixFileMode(Exported, (UnixFileMode)0b110_110_110);
        var dotnet = FindDotnet();
        Script("dotnet", $"""[ "$1" = run ] && shift && set -- run --no-build "$@"; exec "{dotnet}" "$@" """);
        Script("caspaxos", $"""exec "{dotnet}" exec "{Built("client", "caspaxos-cli.dll")}" "$@" """);
        Script("caspaxos-silo", $"""exec "{dotnet}" exec "{Built("silo", "caspaxos-silo.dll")}" "$@" """);
        Variables = new()
        {
            ["PATH"] = $"{Programs}:{Environment.GetEnvironmentVariable("PATH")}",
            ["CASPAXOS_CONTEXT"] = Context,
            ["CASPAXOS_TIMEOUT"] = "60", // Long, because the machine may be busy.
        };
        Scope.AddClient(_running, _ => EndProcessesAsync());
        LeftoverCollector.Add(this);
    }

    /// <summary>It ends with the shell. Silos that write into <see cref="Folder"/> must belong to it.</summary>
    public TestScope Scope { get; } = new();

    /// <summary>The environment variables of the reader.</summary>
    public Dictionary<string, string> Variables { get; }

    /// <summary>The folder for everything that is written.</summary>
    public DirectoryInfo Folder { get; }

    /// <summary>The context file of a cluster that a block starts.</summary>
    public string Context => Path.Combine(Folder.FullName, "context.json");

    private string Exported => Path.Combine(Folder.FullName, "exported");

    private string Programs => Path.Combine(Folder.FullName, "programs");

    /// <summary>
    /// The terminal of a user who has only the SDK. The folder is the user's home, and its only package sources are
    /// those that the user adds.
    /// </summary>
    /// <param name="packages">The restored packages of others, so that nothing is downloaded again.</param>
    public static PageShell OfNewUser(string packages)
    {
        var shell = new PageShell { _isInCheckout = false };
        var (variables, home) = (shell.Variables, shell.Folder.FullName);
        Directory.Delete(shell.Programs, recursive: true);
        variables["HOME"] = variables["DOTNET_CLI_HOME"] = home;
        variables["NUGET_PACKAGES"] = Path.Combine(home, "packages");
        variables["NUGET_FALLBACK_PACKAGES"] = packages;
        variables["DOTNET_ROOT"] = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
        variables["MSBUILDDISABLENODEREUSE"] = variables["DOTNET_NOLOGO"] = "1";
        variables["DOTNET_CLI_TELEMETRY_OPTOUT"] = variables["DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE"] = "true";
        variables["UseSharedCompilation"] = variables["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false";
        File.WriteAllText(
            Path.Combine(shell.Folder.CreateSubdirectory(".nuget/NuGet").FullName, "NuGet.Config"),
            "<configuration><packageSources /></configuration>");
        return shell;
    }

    /// <summary>Runs commands until they end, by default for three minutes at most.</summary>
    /// <returns>The exit code and the output.</returns>
    public async Task<(int ExitCode, string Printed)> RunAsync(string text, TimeSpan? timeout = null)
    {
        var log = NewLog();
        using var process = Start(log, $"{text}\nexport -p >'{Exported}'");
        _background.Add(process.Id); // Before the wait, so that commands which take too long are ended too.
        await process.WaitForExitAsync().WaitAsync(timeout ?? TimeSpan.FromMinutes(3));
        if (!Processes.IsGroupAlive(process.Id))
        {
            _background.Remove(process.Id);
        }

        return (process.ExitCode, await File.ReadAllTextAsync(log));
    }

    /// <summary>Runs commands that may build a program. They must end with 0 within ten minutes.</summary>
    /// <returns>The output.</returns>
    public async Task<string> SucceedAsync(string text)
    {
        var (exitCode, printed) = await RunAsync(text, TimeSpan.FromMinutes(10));
        Assert.True(exitCode == 0, $"{text}\n{printed}");
        return printed;
    }

    /// <summary>Starts commands that run until Ctrl-C, and waits until they have printed a text.</summary>
    public async Task<string> StartAsync(string text, string until)
    {
        var log = NewLog();
        var process = Start(log, text);
        _running.Add(process);
        var began = Stopwatch.GetTimestamp();
        while (!File.ReadAllText(log).Contains(until, StringComparison.Ordinal))
        {
            Assert.False(process.HasExited, $"It ended by itself:\n{text}\n{await File.ReadAllTextAsync(log)}");
            Assert.True(
                Stopwatch.GetElapsedTime(began) < TimeSpan.FromMinutes(5),
                $"It never said '{until}':\n{text}\n{await File.ReadAllTextAsync(log)}");
            await Task.Delay(50);
        }

        return await File.ReadAllTextAsync(log);
    }

    /// <summary>Sends Ctrl-C to everything that still runs.</summary>
    /// <returns>The exit codes.</returns>
    public async Task<IReadOnlyList<int>> InterruptAsync()
    {
        var exitCodes = new List<int>();
        foreach (var process in _running)
        {
            Processes.Signal(-process.Id, Processes.SigInt); // To the whole group, as a terminal does.
            await process.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(2));
            exitCodes.Add(process.ExitCode);
            process.Dispose();
        }

        _running.Clear();
        return exitCodes;
    }

    public ValueTask DisposeAsync() => Scope.DisposeAsync();

    private async Task EndProcessesAsync()
    {
        LeftoverCollector.Forget(this);
        await InterruptAsync();
        KillBackground();
        foreach (var server in Servers())
        {
            Processes.Signal(server, Processes.SigQuit);
            while (Processes.IsAlive(server))
            {
                await Task.Delay(20);
            }
        }
    }

    public void Remove()
    {
        LeftoverCollector.Forget(this);
        _running.ForEach(process => Processes.Signal(-process.Id, Processes.SigInt));
        KillBackground();
        foreach (var server in Servers())
        {
            Processes.Signal(server, Processes.SigQuit);
        }
    }

    private void KillBackground()
    {
        foreach (var group in _background.Where(Processes.IsGroupAlive))
        {
            Processes.Signal(-group, Processes.SigKill);
        }
    }

    /// <summary>The PostgreSQL servers that blocks have started in the folder and that still run.</summary>
    private IEnumerable<int> Servers() =>
        from file in Directory.EnumerateFiles(Folder.FullName, "postmaster.pid", SearchOption.AllDirectories)
        let id = int.Parse(File.ReadLines(file).First(), System.Globalization.CultureInfo.InvariantCulture)
        where Processes.IsAlive(id)
        select id;

    private Process Start(string log, string text)
    {
        // PostgreSQL refuses to run as root. All other programs run as the current user, who can read the checkout.
        var asPostgres = Processes.IsRoot && (text.Contains("initdb ", StringComparison.Ordinal)
            || text.Contains("pg_ctl ", StringComparison.Ordinal));
        string[] user = asPostgres ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"] : [];
        var start = new ProcessStartInfo("setsid", [
            "sh", "-c", "log=$1; shift; exec \"$@\" >>\"$log\" 2>&1 </dev/null", "sh", log,
            .. user, "env", "--default-signal=INT", "bash", "-euo", "pipefail", "-c",
            $"source '{Exported}'\n{(_isInCheckout ? "" : "cd \"$PWD\"")}\n{text}",
        ])
        {
            WorkingDirectory = asPostgres || !_isInCheckout ? Folder.FullName : Checkout.Root,
        };
        foreach (var name in start.Environment.Keys
            .Where(name => name.StartsWith("caspaxos", StringComparison.OrdinalIgnoreCase)).ToList())
        {
            start.Environment.Remove(name);
        }

        foreach (var (name, value) in Variables)
        {
            start.Environment[name] = value;
        }

        return Process.Start(start)!;
    }

    private string NewLog()
    {
        var log = Path.Combine(Folder.FullName, $"{Guid.NewGuid():n}.log");
        File.WriteAllText(log, "");
        return log;
    }

    private void Script(string name, string line)
    {
        Directory.CreateDirectory(Programs);
        var path = Path.Combine(Programs, name);
        File.WriteAllText(path, $"#!/bin/sh\n{line}\n");
        File.SetUnixFileMode(path, (UnixFileMode)0b111_101_101);
    }

    /// <summary>Finds the real program, which the script with the same name starts.</summary>
    private static string FindDotnet() =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Select(folder => Path.Combine(folder, "dotnet"))
            .First(File.Exists);

    private static string Built(string project, string file) =>
        Checkout.PathOf(project, "bin", "Release", "net11.0", file);
}
