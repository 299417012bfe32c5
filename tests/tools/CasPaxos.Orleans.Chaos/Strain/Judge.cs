namespace CasPaxos.Orleans.Chaos.Strain;

/// <summary>What one event has done to the application on one system.</summary>
/// <param name="Answered">The requests that were acknowledged.</param>
/// <param name="Failed">The other requests.</param>
/// <param name="Lost">The acknowledged ones whose write, event or reminder the audit has not found.</param>
/// <param name="Recovery">The seconds until all was normal again; null if that has not happened.</param>
internal sealed record Result(int Answered, int Failed, int Lost, double? Recovery)
{
    /// <summary>How long the event itself has taken.</summary>
    public double Seconds { get; init; }

    /// <summary>The counts depend on the length of the run, which ends with the recovery.</summary>
    public double AnsweredShare => Answered == 0 ? 0 : (double)Answered / (Answered + Failed);
}

/// <summary>
/// Compares a result with that of the control. Two runs of one system differ too, so only twice the harm, and a little
/// more, is clearly worse.
/// </summary>
internal static class Judge
{
    /// <summary>Whether a fault hits a few calls in flight is luck.</summary>
    private const int SpareFailures = 10;

    private const double SpareSeconds = 15;

    /// <summary>Returns why a result is not acceptable; nothing if it is.</summary>
    /// <param name="ours">The result on our providers.</param>
    /// <param name="control">The result on Orleans' own; null if they have not run.</param>
    public static IEnumerable<string> FindProblems(Result ours, Result? control)
    {
        if (ours.Lost > 0)
        {
            yield return $"{ours.Lost} acknowledged writes are lost";
        }

        if (ours.Recovery is null)
        {
            yield return "the application has not recovered";
        }

        if (ours.Failed > (2 * control?.Failed) + SpareFailures)
        {
            yield return $"{ours.Failed} calls have failed, and {control!.Failed} on the control";
        }

        // Under an overload, most calls fail on both systems.
        if (ours.Answered == 0 || 2 * ours.AnsweredShare < control?.AnsweredShare)
        {
            yield return $"only {ours.Answered} of {ours.Answered + ours.Failed} calls were answered";
        }

        if (ours.Recovery > (2 * control?.Recovery) + SpareSeconds)
        {
            yield return $"the recovery has taken {ours.Recovery:F0} s, and {control!.Recovery:F0} s on the control";
        }
    }
}
