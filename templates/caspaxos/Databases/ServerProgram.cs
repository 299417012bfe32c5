using System.Diagnostics;

namespace Shop;

/// <summary>A program of a database server on this machine.</summary>
public sealed class ServerProgram(string name, string package)
{
    private const string Postgres = "/usr/lib/postgresql";

    /// <summary>Debian and Ubuntu install the programs of servers outside the PATH.</summary>
    private static IEnumerable<string> Folders =>
        Environment.GetEnvironmentVariable("LocalDatabases__Programs")?.Split(Path.PathSeparator) ??
        [
            .. (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator),
            "/usr/sbin",
            .. (Directory.Exists(Postgres) ? Directory.GetDirectories(Postgres) : [])
                .OrderDescending().Select(version => Path.Combine(version, "bin")),
        ];

    public string Find() => Folders.Select(folder => Path.Combine(folder, name)).FirstOrDefault(File.Exists)
        ?? throw new IOException(
            $"The program {name} is missing. Install it, for example with 'apt-get install {package}', or name its " +
            "folder in the variable LocalDatabases__Programs. Or use servers of your own, as README.md describes.");

    public Process Start(string folder, params string[] arguments) => Process.Start(
        new ProcessStartInfo(Find(), arguments)
        {
            WorkingDirectory = folder,
            Environment = { ["TMPDIR"] = folder }, // A MariaDB that starts deletes the temporary tables of others.
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;

    /// <returns>Null if the program has succeeded, and otherwise its output.</returns>
    public async Task<string?> TryAsync(string folder, params string[] arguments)
    {
        using var process = Start(folder, arguments);
        var texts = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return process.ExitCode == 0 ? null : string.Concat(texts).Trim();
    }

    public async Task RunAsync(string folder, params string[] arguments)
    {
        if (await TryAsync(folder, arguments) is { } output)
        {
            throw new IOException($"{name} has failed in {folder}, where the server has its log:\n{output}");
        }
    }
}
