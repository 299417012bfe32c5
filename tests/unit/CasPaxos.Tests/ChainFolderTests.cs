using CasPaxos.Increments;

namespace CasPaxos.Tests;

/// <summary>Which files of a continuous backup stay (rule 48).</summary>
public sealed class ChainFolderTests
{
    private static readonly TimeSpan Kept = TimeSpan.FromMinutes(8);
    private static readonly TimeSpan GapMax = TimeSpan.FromMinutes(2);

    [Fact]
    public void The_recent_files_of_a_broken_chain_stay_beside_a_new_base()
    {
        var folder = new ChainFolder([.. ChainOf(1, 12).Skip(1), .. ChainOf(13, 1)]);

        Assert.Equal([4, 3, 2], folder.FindUnneeded("13", Kept, GapMax).Select(static file => file.Number));
    }

    [Theory]
    [InlineData(11, null)]
    [InlineData(12, 4)]
    public void The_oldest_kept_moment_is_merged_when_its_base_is_a_quarter_older(int files, int? merged) =>
        Assert.Equal(merged, new ChainFolder(ChainOf(1, files)).FindExpiredChain(Kept, GapMax)?.Count);

    /// <summary>A base and its increments, one for each minute.</summary>
    private static IEnumerable<ChainFile> ChainOf(int first, int count) =>
        from number in Enumerable.Range(first, count)
        let parent = number > first ? $"{number - 1}" : null
        select new ChainFile("", number, DateTimeOffset.UnixEpoch.AddMinutes(number), $"{number}", parent);
}
