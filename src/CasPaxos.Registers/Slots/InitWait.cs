namespace CasPaxos.Registers.Slots;

/// <summary>Lets an init wait for slots that are still starting.</summary>
internal static class InitWait
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);

    /// <summary>Repeats an init as long as it changes nothing because a slot does not answer.</summary>
    /// <param name="attempt">One init.</param>
    /// <param name="patience">The time after which no further attempt begins.</param>
    /// <param name="waits">Gets the reason for the wait, whenever it changes.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ClusterException">The last attempt has failed.</exception>
    public static async Task<T> RunAsync<T>(
        Func<Task<T>> attempt, TimeSpan patience, Action<string> waits, CancellationToken cancellationToken)
    {
        var (began, last) = (Surroundings.Clock.GetTimestamp(), "");
        while (true)
        {
            try
            {
                return await attempt();
            }
            catch (ClusterException early)
                when (early.AwaitsSlot && Surroundings.Clock.GetElapsedTime(began) + RetryAfter < patience)
            {
                if (early.Message != last)
                {
                    waits(last = early.Message);
                }

                await Task.Delay(RetryAfter, Surroundings.Clock, cancellationToken);
            }
        }
    }
}
