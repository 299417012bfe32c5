using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The syncs that a store makes without SQLite, and the one whose failure SQLite ignores.</summary>
public sealed class FailedSyncTests
{
    [Theory]
    [InlineData("*/registers.db.lock")]
    [InlineData("*/slot0")]
    public async Task A_store_does_not_open_while_a_sync_fails_and_opens_afterwards(string failing)
    {
        Skip.For(DiskShim.SkipReason);
        await using var stores = await TestStores.CreateAsync();
        await stores.CloseAsync();
        var fault = Path.Combine(stores.Folder, "fault");
        string[] line = [.. await DiskShim.FailingAsync(fault), "dotnet", GetType().Assembly.Location];
        var open = Processes.Command(line[0], [.. line[1..], "open", stores.Options[0].Path]);

        await File.WriteAllTextAsync(fault, failing);
        var (_, refused) = await Processes.TryRunAsync(open);
        File.Delete(fault);
        var (_, opened) = await Processes.TryRunAsync(open);

        Assert.Matches("I/O error|Input/output error", refused);
        Assert.Equal("opened", opened.Trim());
    }
}
