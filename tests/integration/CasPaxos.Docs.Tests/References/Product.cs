using System.Reflection;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests.References;

/// <summary>The libraries and the two programs, from which the reference pages are made.</summary>
internal static class Product
{
    /// <summary>A new library that this project does not refer to fails here, so that it is not left out.</summary>
    public static IReadOnlyList<Assembly> Assemblies { get; } =
    [
        .. Packages.Concat(["caspaxos-cli", "caspaxos-silo"]).Select(name => Assembly.Load(name)),
    ];

    public static IEnumerable<string> Packages => Directory.GetDirectories(Checkout.PathOf("src"))
        .Select(folder => Path.GetFileName(folder)).Order(StringComparer.Ordinal);

    public static IEnumerable<string> SourceFiles =>
        from folder in (string[])["src", "silo", "client"]
        from file in Directory.EnumerateFiles(Checkout.PathOf(folder), "*.cs", SearchOption.AllDirectories)
        where !Path.GetRelativePath(Checkout.Root, file).Split(Path.DirectorySeparatorChar).Contains("obj")
        select file;
}
