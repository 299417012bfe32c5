using CasPaxos.Registers.Proposers;

namespace CasPaxos.Registers.Databases;

/// <summary>
/// Tells a slow database from a lost connection (rule 11). To give up on a slow one would waste its answer, and a new
/// connection to it needs many round trips. To wait for a lost one would hold up calls that a new one serves at once.
/// Safe for concurrent use.
/// </summary>
/// <param name="patience">The time after which an answer is overdue, and the time between two questions.</param>
/// <param name="longest">The longest wait, if that is more.</param>
internal sealed class LateAnswers(TimeSpan patience, TimeSpan longest)
{
    /// <summary>As long as a provider waits at most.</summary>
    public static readonly TimeSpan WaitMax = Deadline.BusyMax;

    private int _isProbing;

    /// <summary>Waits for an answer. While it is overdue, asks again and again whether it can still come.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="isLostAsync">
    /// Returns true if a new connection finds no server, or shows that it is not working on the request. A server that
    /// is silent there too, or refuses the login, may only be slow. It does not throw.
    /// </param>
    /// <exception cref="TimeoutException">No answer has come. What was sent may still take effect.</exception>
    public async Task<T> WaitAsync<T>(Task<T> answer, Func<Task<bool>> isLostAsync)
    {
        var time = RunningTime.OfProcess;
        var began = time.GetTimestamp();
        await ((Task)answer).WaitAsync(patience, time).ConfigureAwait(Surroundings.AnyOutcome);
        while (!answer.IsCompleted && longest - time.GetElapsedTime(began) is { Ticks: > 0 } left && longest > patience)
        {
            var pause = Task.Delay(patience, time);
            var isLost = ProbeAsync(isLostAsync);
            await ((Task)Task.WhenAny(answer, isLost)).WaitAsync(left, time).ConfigureAwait(Surroundings.AnyOutcome);
            if (!isLost.IsCompleted || await isLost)
            {
                break;
            }

            await Task.WhenAny(answer, pause);
        }

        if (!answer.IsCompleted)
        {
            answer.IgnoreFailure();
            throw new TimeoutException();
        }

        return await answer;
    }

    /// <summary>A slow server gets one further connection at a time.</summary>
    private async Task<bool> ProbeAsync(Func<Task<bool>> isLostAsync)
    {
        if (Interlocked.Exchange(ref _isProbing, 1) == 1)
        {
            return false;
        }

        var isLost = await isLostAsync();
        Volatile.Write(ref _isProbing, 0);
        return isLost;
    }
}
