using System.Diagnostics;
using CasPaxos.Orleans.Chaos;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Transactions;

/// <summary>Builds the application in Consumers/Bank.</summary>
internal static class BankPrograms
{
    /// <summary>Returns the program on today's packages, and if wanted the one on the latest release.</summary>
    /// <param name="folder">It keeps the programs, in a layout that <c>scripts/precompile.sh</c> accepts.</param>
    /// <param name="withRelease">True to build both.</param>
    public static async Task<(string Current, string? Released)> BuildAsync(string folder, bool withRelease)
    {
        using var feed = new LocalFeed();
        var packed = new Lazy<Task>(feed.PackAsync);
        var current = await BuildAsync(feed, packed, Path.Combine(folder, "current"), libraries: null);
        return (current, !withRelease ? null : await BuildAsync(
            feed,
            packed,
            Path.Combine(folder, "released"),
            await Baseline.BuildAsync(Baseline.Releases.First().Commit)));
    }

    private static async Task<string> BuildAsync(LocalFeed feed, Lazy<Task> packed, string folder, string? libraries)
    {
        var output = Path.GetFullPath(Path.Combine(folder, "bin", "Release", "net11.0"));
        var program = Path.Combine(output, "Bank.dll");
        if (File.Exists(program))
        {
            return program;
        }

        Console.WriteLine($"Building the bank on {libraries ?? "the packed packages"}.");
        Directory.CreateDirectory(Path.GetDirectoryName(output)!);
        var source = Checkout.PathOf("tests", "tools", "CasPaxos.Orleans.Transactions", "Consumers", "Bank");
        foreach (var file in Directory.GetFiles(source))
        {
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)), overwrite: true);
        }

        var orleans = FileVersionInfo.GetVersionInfo(typeof(IGrain).Assembly.Location).ProductVersion!
            .Split(' ', '+')[0].TrimEnd('.');
        await File.WriteAllTextAsync(
            Path.Combine(folder, "Directory.Build.props"),
            $"<Project><PropertyGroup><OrleansVersion>{orleans}</OrleansVersion><Libraries>{libraries}</Libraries>" +
            "</PropertyGroup></Project>");
        await packed.Value;
        await Processes.RunAsync(Processes.Command("mv", await feed.BuildAsync(folder), output));

        // Silos start hundreds of times, and would spend most of the run on compiling the same code.
        await Processes.RunAsync(
            Processes.Command(Checkout.PathOf("scripts", "precompile.sh"), Path.GetFullPath(folder)));
        return program;
    }
}
