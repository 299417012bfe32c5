using CasPaxos.Orleans.Chaos;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>
/// Programs and scripts get from today's build what they got from the last release. It needs the repository's
/// history, and keeps the release's build in the user's local application data.
/// </summary>
public sealed class ReleasedTranscriptTests
{
    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task Each_difference_from_the_last_release_has_a_reason()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var before = await Transcript.RecordAsync(Baseline.Releases.First().Commit);
        var today = await Transcript.RecordAsync(commit: null);
        var reasons = KnownDifference.All;

        var differences = before.Compare(today, reasons);

        Assert.True(differences is [], string.Join("\n\n", differences));
        Assert.All(reasons, unneeded => Assert.NotEmpty(before.Compare(today, [.. reasons.Except([unneeded])])));
    }

    [Theory]
    [InlineData("a\nnew\nb\n[exit 0]", null)]
    [InlineData("a\nb\n[exit 2]", "$ get\n- [exit 0]\n+ [exit 2]")]
    [InlineData("a\u00ad\nb\n[exit 0]", "$ get\n- a\n+ a\u00ad")]
    [InlineData("b\na\n[exit 0]", "$ get\nThe lines have another order or number.")]
    public void A_reason_excuses_only_what_it_names(string output, string? difference)
    {
        var (before, after) = (new Transcript("\n$ get\na\nb\n[exit 0]"), new Transcript($"\n$ get\n{output}"));

        var found = before.Compare(after, [new("get", "^new\n", ""), new("put", "(?s).*", "")]);

        Assert.Equal(difference, found.SingleOrDefault());
    }
}
