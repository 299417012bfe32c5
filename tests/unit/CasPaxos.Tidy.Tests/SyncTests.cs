using System.Text.RegularExpressions;

namespace CasPaxos.Tidy.Tests;

/// <summary>Except on Windows, .NET's own syncs return normally when the disk has reported an error.</summary>
public sealed class SyncTests
{
    [Fact]
    public void The_product_syncs_files_only_through_DiskSync()
    {
        var syncing = from file in Repository.Files("*.cs")
                      let path = Repository.Relative(file)
                      where path.Split('/')[0] is "src" or "silo" or "client"
                      where Regex.IsMatch(File.ReadAllText(file), @"\.Flush\(\s*true|[fF]lushToDisk")
                      select path;

        Assert.Equal(["src/CasPaxos.Registers/Maintenance/Files/DiskSync.cs"], syncing);
    }
}
