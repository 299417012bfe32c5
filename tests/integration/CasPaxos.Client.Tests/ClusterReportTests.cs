using System.Globalization;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Client.Tests;

/// <summary>What <c>caspaxos cluster</c> says about a change.</summary>
public sealed class ClusterReportTests
{
    [Theory]
    [InlineData(10_000L, 2d, "3,120 of about 10,000 registers copied (31 %), 2 a second, about 57 min left")]
    [InlineData(10_000L, 0d, "3,120 of about 10,000 registers copied (31 %), 0 a second")]
    [InlineData(0L, 5d, "3,120 registers copied, 5 a second")]
    [InlineData(null, null, "3,120 registers copied")]
    public void Progress_has_the_rate_and_the_time_left_if_they_are_known(long? total, double? rate, string line)
    {
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture; // As in the program itself.

        Assert.Equal(line, ClusterReport.Describe(
            new MemberChangeProgress(Guid.Empty, "ada", 3120) { Total = total, RegistersPerSecond = rate }));
    }

    [Fact]
    public async Task A_change_that_may_have_begun_has_the_exit_code_for_unknown_outcomes()
    {
        var unknown = new RegisterOutcomeUnknownException(ConfigurationRecord.Key, new(default, default, "lost"));

        var failure = await Assert.ThrowsAsync<CommandFailedException>(
            () => ClusterCommand.DecideAsync(Task.FromException<ConfigurationRecord>(unknown)));

        Assert.Equal(ExitCodes.Unknown, failure.ExitCode);
    }
}
