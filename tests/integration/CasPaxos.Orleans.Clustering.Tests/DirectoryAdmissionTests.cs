using System.Text;

namespace CasPaxos.Orleans.Clustering.Tests;

[Collection(DatabasesCollection.Name)]
public sealed class DirectoryAdmissionTests(RegisterDatabases databases)
{
    [Fact]
    public async Task Of_two_first_silos_with_different_directories_only_one_joins()
    {
        RegisterDatabases.Need();
        var cluster = Make.Name();
        await using var first = Make.Table(databases.Postgres, cluster);
        await using var second = Make.Table(databases.Postgres, cluster);
        (first.UsesOrleansDirectory, second.UsesOrleansDirectory) = (true, false);
        var empty = (await second.ReadAllAsync()).Version.Next();

        Assert.True(await first.InsertRowAsync(Make.Silo(), empty));
        Assert.False(await second.InsertRowAsync(Make.Silo(), empty));

        var next = (await second.ReadAllAsync()).Version.Next();
        await Assert.ThrowsAsync<OrleansConfigurationException>(() => second.InsertRowAsync(Make.Silo(), next));
        Assert.Single((await first.ReadAllAsync()).Members);
    }

    [Theory]
    [InlineData(false, """{"format":1,"version":7,"rows":[]}""")]
    [InlineData(true, """{"format":2,"version":7,"rows":[]}""")]
    public void A_restore_keeps_the_directory_and_the_version_without_the_silos(bool usesOrleans, string expected)
    {
        var keys = new MembershipKeys("a/service", "a/cluster");
        var silo = Make.Silo(SiloStatus.Active);
        var table = MembershipRecord.Empty.Admit(usesOrleans)!.Insert(silo, version: 7).Encode();

        Assert.Equal(expected, Encoding.UTF8.GetString(MembershipRecord.KeepInRestore(keys.Table, table)!.Encode()));
        Assert.Null(MembershipRecord.KeepInRestore(keys.AliveOf(silo.SiloAddress), table));
        Assert.Null(MembershipRecord.KeepInRestore(keys.Table, "no table"u8.ToArray()));
    }
}
