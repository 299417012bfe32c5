using System.Text.Json.Nodes;

namespace CasPaxos.Testing;

/// <summary>
/// Runs portable assemblies as Windows programs, with <c>scripts/wine.sh</c>. They work in a temporary folder whose
/// name has a blank, an apostrophe, and letters of no single code page.
/// </summary>
public sealed class WindowsMachine : IDisposable
{
    private static readonly string Wine = Checkout.PathOf("scripts", "wine.sh");

    private static readonly string Home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);

    private static readonly string Installation =
        Environment.GetEnvironmentVariable("CASPAXOS_WINE") ?? $"{Home}/.local/share/caspaxos-wine";

    private readonly TemporaryFolder _folder = new("caspaxos-windows-");

    public WindowsMachine()
    {
        Directory.CreateDirectory(PathOf());
        Variables["CASPAXOS_CONTEXT"] = WindowsPathOf("context.json");
        Variables["CASPAXOS_TIMEOUT"] = "60"; // Long, for busy machines.
    }

    /// <summary>Null if Wine and the runtime are installed. Otherwise the reason to skip what needs them.</summary>
    public static string? SkipReason => File.Exists("/usr/lib/wine/wine64") && HasRuntime(Installation)
        ? null
        : "Install wine and wine64, and run scripts/wine.sh.";

    /// <summary>The same for a test that calls <see cref="UseWine10"/>.</summary>
    public static string? Wine10SkipReason => SkipReason
        ?? (Environment.IsPrivilegedProcess && HasRuntime($"{Installation}-10")
            ? null
            : "Run this test as root, after scripts/wine.sh with CASPAXOS_WINE_10=1, which needs debootstrap.");

    /// <summary>The environment of all that starts later.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>Returns the path of something in the working folder, as this machine writes it.</summary>
    public string PathOf(params string[] parts) => _folder.PathOf(["Jürgen's Журнал", .. parts]);

    /// <summary>The same, as Windows programs write it.</summary>
    public string WindowsPathOf(params string[] parts) => ForWindows(PathOf(parts));

    /// <summary>Starts all later programs under Wine 10. Wine 8 cannot serve TLS.</summary>
    public void UseWine10() => Variables["CASPAXOS_WINE_10"] = "1";

    /// <summary>Makes a command of an assembly. In <c>cmd</c>, it is <c>%NAME%</c>.</summary>
    /// <param name="name">The name of the command.</param>
    /// <param name="assembly">The assembly. Its folder is not changed.</param>
    /// <param name="host">Another assembly, whose libraries and settings it uses; null for its own.</param>
    public async Task InstallAsync(string name, string assembly, string? host = null)
    {
        host ??= assembly;
        var folder = Directory.CreateDirectory(_folder.PathOf("programs", name)).FullName;
        var (file, deps) = (Path.GetFileName(assembly), Path.ChangeExtension(host, "deps.json"));
        var files = Directory.GetFileSystemEntries(Path.GetDirectoryName(host)!)
            .ToDictionary(static one => Path.GetFileName(one));
        FindOriginals(deps).ToList().ForEach(original => files[Path.GetFileName(original)] = original);
        files.TryAdd(file, assembly);
        files[Path.ChangeExtension(file, "deps.json")] = deps;
        files[Path.ChangeExtension(file, "runtimeconfig.json")] = Path.ChangeExtension(host, "runtimeconfig.json");
        files.ToList().ForEach(one => File.CreateSymbolicLink(Path.Combine(folder, one.Key), one.Value));

        var exe = Path.Combine(folder, Path.ChangeExtension(file, "exe"));
        var programs = Directory.GetFiles(folder, "*.runtimeconfig.json") // A build gives each of these an .exe.
            .Select(static settings => settings.Replace(".runtimeconfig.json", ".dll", StringComparison.Ordinal));
        await Processes.RunAsync(Processes.Command(Wine, ["--exe", .. programs]));
        await AddCommandAsync(name, $"'{exe}'");
        await AddCommandAsync("cmd", "cmd");
        Variables[name] = ForWindows(exe);
    }

    /// <summary>Starts a Bash script in the working folder. It has the installed commands, and <c>cmd</c>.</summary>
    public LoggedProcess Start(string script)
    {
        WineServer.Keep(isWine10: Variables.ContainsKey("CASPAXOS_WINE_10"));
        var process = new LoggedProcess(
            _folder.PathOf($"{Guid.NewGuid():n}.log"),
            ["bash", "-c", $"cd \"$0\"; PATH=$1:$PATH; exec </dev/null\n{script}", PathOf(), _folder.PathOf("bin")],
            Variables);
        process.Start();
        return process;
    }

    /// <summary>Runs such a script until it ends, or one of its commands fails.</summary>
    /// <returns>What it has printed, without CRs.</returns>
    /// <exception cref="InvalidOperationException">It has failed. The message contains its output.</exception>
    public async Task<string> RunAsync(string script)
    {
        await using var process = Start($"set -e; trap 'kill -KILL $(jobs -p) 2>/dev/null || true' EXIT\n{script}");
        var end = process.WaitForExitAsync(TimeSpan.FromMinutes(10));
        await ((Task)end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return end is { IsCompletedSuccessfully: true, Result: 0 }
            ? string.Join('\n', process.ReadLog().ReplaceLineEndings("\n").Split('\n').Where(IsOwn)).Trim()
            : throw new InvalidOperationException($"This has failed:\n{script}\nIt has printed:\n{process.ReadLog()}");
    }

    public void Dispose() => _folder.Dispose();

    private static bool HasRuntime(string installation) => File.Exists($"{installation}/drive_c/dotnet/apphost.exe");

    /// <summary>Wine prints a notice whenever a program asks for the file system of drive Z:.</summary>
    private static bool IsOwn(string line) => !line.StartsWith("wine: Read access denied", StringComparison.Ordinal);

    private static string ForWindows(string path) => $"Z:{path.Replace('/', '\\')}";

    /// <summary>Finds the portable files of the libraries, which <c>scripts/precompile.sh</c> may replace.</summary>
    private static IEnumerable<string> FindOriginals(string depsFile)
    {
        var deps = JsonNode.Parse(File.ReadAllText(depsFile))!;
        var packages = Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? $"{Home}/.nuget/packages";
        string[] projects =
        [
            .. Directory.GetDirectories(Checkout.PathOf("src")),
            .. Directory.GetDirectories(Checkout.PathOf("tests", "tools")),
            Checkout.PathOf("client"), Checkout.PathOf("demo"), Checkout.PathOf("silo"),
        ];
        return from library in deps["targets"]![(string)deps["runtimeTarget"]!["name"]!]!.AsObject()
               from file in library.Value!["runtime"]?.AsObject() ?? []
               let package = (string?)deps["libraries"]![library.Key]!["path"]
               from folder in package is null
                   ? projects.Select(static project => $"{project}/obj/Release/net11.0")
                   : [$"{packages}/{package}"]
               where File.Exists($"{folder}/{file.Key}")
               select $"{folder}/{file.Key}";
    }

    private async Task AddCommandAsync(string name, string program)
    {
        var file = Path.Combine(Directory.CreateDirectory(_folder.PathOf("bin")).FullName, name);
        await File.WriteAllTextAsync(file, $"#!/bin/sh\nexec '{Wine}' {program} \"$@\"\n");
        await Processes.RunAsync(Processes.Command("chmod", "+x", file));
    }
}
