namespace CasPaxos.Testing;

/// <summary>
/// The checks of the timing campaign, <c>./test.sh --timing</c>. It runs the tests with the trait
/// <c>Category=Timing</c> one after the other. All other runs share the machine, where elapsed time proves nothing.
/// </summary>
public static class Timing
{
    private static readonly bool IsCampaign = Environment.GetEnvironmentVariable("CASPAXOS_TIMING") == "1";

    /// <summary>In the campaign, checks a condition that depends on the speed of the machine.</summary>
    /// <param name="holds">The condition.</param>
    /// <param name="message">What was measured, and its limit.</param>
    /// <exception cref="TimeoutException">The condition is false.</exception>
    public static void Require(bool holds, string message)
    {
        if (IsCampaign && !holds)
        {
            throw new TimeoutException(message);
        }
    }

    /// <summary>In the campaign, checks that something took less time than a limit.</summary>
    /// <exception cref="TimeoutException">It took too long.</exception>
    public static void RequireBelow(TimeSpan took, TimeSpan limit, string what) =>
        Require(took < limit, $"{what} took {took}, but the limit is {limit}.");
}
