using System.Runtime.Versioning;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>A user who has only the SDK, and has run the first command of the tutorial.</summary>
[UnsupportedOSPlatform("windows")]
internal static class NewUser
{
    /// <summary>Packs what is built, because that command would build the checkout again.</summary>
    public static async Task<PageShell> OpenShellAsync()
    {
        using var feed = new LocalFeed();
        await feed.PackWithToolsAsync();
        var shell = PageShell.OfNewUser(await feed.FindPackagesOfOthersAsync());
        var folder = shell.Folder.CreateSubdirectory("caspaxos-feed").FullName;
        foreach (var package in feed.Packages)
        {
            File.Move(package, Path.Combine(folder, Path.GetFileName(package)));
        }

        return shell;
    }
}
