using CasPaxos.Orleans.Admin;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

public sealed class UserFilesTests
{
    [Fact]
    public void A_missing_folder_is_named_with_the_remedy()
    {
        using var folder = new TemporaryFolder("caspaxos-user-files-");
        var missing = folder.PathOf("missing");

        var refusal = Assert.Throws<AdminException>(() => UserFiles.Open(Path.Combine(missing, "backup.jsonl"), new()));

        Assert.Contains($"The folder '{missing}' does not exist. Create it", refusal.Message, StringComparison.Ordinal);
    }
}
