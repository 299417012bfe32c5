using System.Xml.Linq;
using CasPaxos.Testing;

namespace CasPaxos.Strain;

/// <summary>Builds the application in Consumers/Store.</summary>
internal static class Programs
{
    /// <summary>Returns the program in a folder, and builds it if it is not there.</summary>
    /// <param name="folder">It keeps the program.</param>
    public static async Task<string> BuildAsync(string folder)
    {
        var program = Path.Combine(folder, "out", "Store.dll");
        if (File.Exists(program))
        {
            return program;
        }

        Console.WriteLine("Building the application on the packages of this checkout.");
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
        await feed.PackAsync();
        await Processes.RunAsync(
            Processes.Command("mv", await feed.BuildAsync(folder), Path.GetDirectoryName(program)!));
        return program;
    }
}
