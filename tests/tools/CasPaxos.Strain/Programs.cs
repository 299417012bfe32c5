using System.Xml.Linq;
using CasPaxos.Orleans.Chaos;
using CasPaxos.Testing;

namespace CasPaxos.Strain;

/// <summary>Builds the application in Consumers/Store.</summary>
internal static class Programs
{
    /// <summary>Returns the program in a folder, and builds it if it is not there.</summary>
    /// <param name="folder">It keeps the program.</param>
    /// <param name="release">The commit whose packages it uses; null for this checkout.</param>
    public static async Task<string> BuildAsync(string folder, string? release)
    {
        var program = Path.Combine(folder, "out", "Store.dll");
        if (File.Exists(program))
        {
            return program;
        }

        Console.WriteLine($"Building the application on the packages of {release ?? "this checkout"}.");
        Directory.CreateDirectory(folder);
        foreach (var file in Directory.GetFiles(Checkout.PathOf("tests/tools/CasPaxos.Strain/Consumers/Store")))
        {
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)), overwrite: true);
        }

        var mySql = XDocument.Load(Checkout.PathOf("Directory.Packages.props")).Descendants("PackageVersion")
            .Single(static package => package.Attribute("Include")!.Value == "MySqlConnector").Attribute("Version")!;
        await File.WriteAllTextAsync(
            Path.Combine(folder, "Directory.Build.props"),
            $"<Project><PropertyGroup><MySqlVersion>{mySql.Value}</MySqlVersion></PropertyGroup></Project>");
        using var feed = new LocalFeed();
        await (release is null
            ? feed.PackAsync()
            : feed.PackReleaseAsync(
                await Baseline.BuildLibrariesAsync(release, "CasPaxos.Orleans.Nodes", "CasPaxos.Orleans.Streams")));
        await Processes.RunAsync(
            Processes.Command("mv", await feed.BuildAsync(folder), Path.GetDirectoryName(program)!));
        return program;
    }
}
