using CasPaxos.Orleans.Direct;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>What a waiting silo logs. Each letter is the reason in one second, and a dot is silence.</summary>
public sealed class WaitReasonsTests
{
    [Theory]
    [InlineData("aaaabbc", "a......")] // The steps of an init.
    [InlineData("aaaaaaaaabbc", "a...........")]
    [InlineData("aabbbbb", "a....b.")]
    [InlineData("aaaaaaaaaaaa", "a.........a.")]
    [InlineData("abababababababababababababababab", "a.............................a.")]
    public void A_new_reason_is_logged_when_it_has_lasted(string reasons, string logged)
    {
        var time = new ManualClock();
        var log = new WaitReasons(time);

        var seen = string.Concat(reasons.Select(reason =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return log.IsDue($"{reason}") ? reason : '.';
        }));

        Assert.Equal(logged, seen);
    }
}
