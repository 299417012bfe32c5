using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Roots;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>From key to partition. Stored data is found by these results, so none of them may ever change.</summary>
public sealed class PartitionTests
{
    private static readonly string[] Pieces =
    [
        "grains/", "directory/", "reminders/", "membership/", "caspaxos/logs/orleans/events/", "coordination/sessions/",
        "/", "/", "/", "a", "cart", "%2F", "\0", "\u0001", "ß", "😀", new('k', 120), new('€', 100),
    ];

    // The numbers were calculated by another program, from the description in docs/internals/design.md.
    [Theory]
    [InlineData("greeting", 3175)]
    [InlineData("größe/😀", 3066)]
    [InlineData("coordination/locks/a", 1394)]
    [InlineData("grains/shop", 1275)]
    [InlineData("grains/shop/cart/ada/items", 3430)]
    [InlineData("grains/other/cart/ada/coupons", 3430)]
    [InlineData("directory/shop/blue/default/cart/ada", 3430)]
    [InlineData("caspaxos/logs/orleans/events/shop/cart/ada/log", 3430)]
    [InlineData("reminders/shop/0badcafe/cart%2Fada/wake", 3254)]
    [InlineData("membership/shop/blue", Partition.Home)]
    [InlineData("coordination/sessions/7", Partition.Home)]
    public void A_key_has_its_partition_for_ever(string key, int partition) => Assert.Equal(partition, Of(key));

    [Fact]
    public void A_key_whose_parts_show_only_its_hash_is_placed_by_that_hash() =>
        Assert.Equal((358, 639), (Of(new string('k', 900)), Of(new string('k', 1000))));

    [Fact]
    public void The_configuration_is_at_home() => Assert.Equal(Partition.Home, Partition.Of(ConfigurationRecord.Key));

    [Fact]
    public void A_part_is_with_its_root_and_a_prefix_never_hides_a_key()
    {
        var (random, routed, longOnes) = (new Random(1), 0, 0);
        for (var round = 0; round < 20_000; round++)
        {
            var text = "x"[..random.Next(2)] + string.Concat(random.GetItems(Pieces, random.Next(1, 12)));
            if (text[0] == '\0' || System.Text.Encoding.UTF8.GetByteCount(text) > RegisterKey.BytesMax)
            {
                continue;
            }

            var root = new RegisterKey(text);
            var part = PartKeys.Of(root, new PartId(Id(round), round));
            longOnes += PartKeys.IsLong(root) ? 1 : 0;

            Assert.Equal(Partition.Of(root), Partition.Of(part));
            Assert.Equal(Partition.Of(root), Partition.OfPrefix($"{PartKeys.StemOf(root)}{Id(round):N}/"));
            foreach (var key in new[] { root, part })
            {
                var partition = Partition.OfPrefix(key.Text[..random.Next(key.Text.Length + 1)]);
                routed += partition is null ? 0 : 1;
                Assert.Equal(Partition.Of(key), partition ?? Partition.Of(key));
            }
        }

        Assert.True(routed > 2000 && longOnes > 50, $"{routed} prefixes had one partition, {longOnes} keys were long");
    }

    [Theory]
    [InlineData("key/{0}")]
    [InlineData("users\0{0}")]
    [InlineData("key/{0:00000000}")]
    [InlineData("grains/shop/cart/{0:X}/items")]
    [InlineData("grains/shop/#{0:x64}")]
    public void Similar_keys_are_spread_evenly(string pattern)
    {
        var teams = Enumerable.Range(0, 100_000)
            .CountBy(number => Of(string.Format(null, pattern, number)) * 10 / Partition.Count).ToList();

        Assert.Equal(10, teams.Count);
        Assert.All(teams, team => Assert.InRange(team.Value, 9500, 10_500));
    }

    private static int Of(string key) => Partition.Of(new RegisterKey(key));
}
