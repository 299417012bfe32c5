using System.Runtime.Versioning;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>A user who has only the SDK, and has run the first command of the tutorial.</summary>
[UnsupportedOSPlatform("windows")]
internal static class NewUser
{
    /// <summary>Packs what is built, once, because that command would build the checkout again.</summary>
    private static readonly Lazy<Task<(LocalFeed Feed, string Others)>> Packed = new(static async () =>
    {
        var feed = new LocalFeed();
        await feed.PackWithToolsAsync();
        return (feed, await feed.FindPackagesOfOthersAsync());
    });

    public static async Task<PageShell> OpenShellAsync()
    {
        var (feed, others) = await Packed.Value;
        var shell = PageShell.OfNewUser(others);
        var folder = shell.Folder.CreateSubdirectory("caspaxos-feed").FullName;
        foreach (var package in feed.Packages)
        {
            File.Copy(package, Path.Combine(folder, Path.GetFileName(package)));
        }

        return shell;
    }
}
