using CasPaxos.Reconfiguration;

namespace CasPaxos.Client.Tests;

public sealed class ReplicaNameTests
{
    private static readonly string[] Addresses =
        ["https://node0:7070", "db1:5432/shop", "db1:5433/shop", "mysql://db10:3306/shop", "sqlserver://db4,1433/shop"];

    private static readonly ConfigurationRecord Cluster = new(
        new Configuration(Guid.NewGuid(), 1, Addresses.Select(static one => new Member(Guid.NewGuid(), one)), 3, 3));

    [Theory]
    [InlineData("4", 4)]
    [InlineData("HTTPS://Node0:7070/", 0)]
    [InlineData("node0", 0)]
    [InlineData("db1:5432/shop", 1)]
    [InlineData(" db1:5433 ", 2)]
    [InlineData("Host=db1;Port=5433;Database=shop;Password=sesame", 2)]
    [InlineData("postgresql://me:sesame@db1/shop", 1)]
    [InlineData("mysql://db10:3306/shop", 3)]
    [InlineData("db10", 3)]
    [InlineData("db4", 4)]
    [InlineData("tunnel:9000", 1)]
    public void A_replica_is_found_by_its_address_its_host_or_its_number(string name, int slot) =>
        Assert.Equal(slot, Find(name));

    [Theory]
    [InlineData("db1", "fits several replicas: replica 1 at db1:5432/shop, replica 2 at db1:5433/shop.")]
    [InlineData("db", "no replica at 'db'. It has replica 0 at https://node0:7070, replica 1")]
    [InlineData("mysql", "no replica at 'mysql'")]
    [InlineData("Host=db1;Database=other;Password=sesame", "no replica at 'db1:5432/other'")]
    [InlineData("mysql://me:sesame@db10", "no replica at '***'")]
    [InlineData(" ", "--replica is missing")]
    public void A_name_that_does_not_fit_one_replica_is_refused_without_its_password(string name, string message)
    {
        var refusal = Assert.Throws<CommandFailedException>(() => Find(name));

        Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>The command reaches replica 1 through a tunnel, and takes replica 3's database for replica 0.</summary>
    private static int Find(string name) => new ReplicaName(name).Find(
        Cluster, static slot => slot == 1 ? "tunnel:9000/shop" : slot == 0 ? Addresses[3] : Addresses[slot]);
}
