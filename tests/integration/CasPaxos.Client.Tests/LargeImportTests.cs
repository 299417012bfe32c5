using CasPaxos.Orleans.Admin;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>An import stores a large row in parts.</summary>
[Collection(PostgresFixture.Collection)]
[Trait("Category", "Slow")]
public sealed class LargeImportTests(PostgresFixture postgres)
{
    [Fact]
    public async Task A_large_row_is_created_recognised_and_overwritten()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var database = await AdoNetSource.NewDatabaseAsync();
        var key = StockKey.Of(GrainIdKeyExtensions.CreateIntegerKey(1));
        await AdoNetSource.RunAsync(
            database,
            $"INSERT INTO orleansstorage VALUES ({key.Hash}, 0, 1, 7, 'note', NULL, 's', " +
            "convert_to(repeat('x', 3000000), 'UTF8'), now(), 1)");
        string[] import =
            ["import-adonet", "--json", "--from", database, "--key-prefix", "parts", "--state", "note=n:integer"];

        var (first, second) = (await postgres.RunAsync(import), await postgres.RunAsync(import));
        await AdoNetSource.RunAsync(
            database, "UPDATE orleansstorage SET payloadbinary = convert_to(repeat('y', 2000000), 'UTF8')");
        var third = await postgres.RunAsync([.. import, "--overwrite"]);
        var read = await postgres.RunAsync("get", "parts/s/n/1/note");
        var verified = await postgres.RunAsync("verify", "--repair", "--prefix", "parts/");
        await postgres.RunAsync("delete", "parts/s/n/1/note");

        Assert.Equal(("1", "1", "1"), (first.Field("created"), second.Field("same"), third.Field("overwritten")));
        Assert.Equal(2_000_000, read.Output.Count(one => one == 'y'));
        Assert.True(verified.ExitCode == 0, verified.ToString());
    }
}
