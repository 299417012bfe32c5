using System.Diagnostics;

namespace CasPaxos.Demo;

/// <summary>An event during the load, for example a crash.</summary>
/// <param name="Second">The second of the load in which the event begins, unless an earlier event takes longer.</param>
/// <param name="Says">The line that announces the event.</param>
/// <param name="DoAsync">Causes the event. The next event waits until this ends, but the figures do not.</param>
internal sealed record DemoEvent(int Second, string Says, Func<Task> DoAsync);

/// <summary>Prints a line each second, while events follow each other.</summary>
internal static class Timeline
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>Ends when the time is over, and a line has followed the last event.</summary>
    /// <param name="seconds">The least duration.</param>
    /// <param name="events">In their order.</param>
    /// <param name="line">Makes a line from the time since the beginning, and since the line before.</param>
    /// <param name="say">Prints a line.</param>
    public static async Task RunAsync(
        int seconds, IReadOnlyList<DemoEvent> events, Func<TimeSpan, TimeSpan, string> line, Action<string> say)
    {
        var (clock, last, next, current) = (Stopwatch.StartNew(), TimeSpan.Zero, 0, Task.CompletedTask);
        for (var isOver = false; !isOver;)
        {
            var second = (int)Math.Round(last.TotalSeconds) + 1;
            if (current.IsCompleted)
            {
                await current;
                isOver = next == events.Count && second >= seconds;
                if (next < events.Count && events[next].Second <= second)
                {
                    say($"  ----- {events[next].Says}");
                    current = Task.Run(events[next++].DoAsync);
                }
            }

            // After a stall of this process, one line covers all of it.
            var left = (second * Second) - clock.Elapsed;
            await Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero);
            var now = clock.Elapsed;
            say(line(now, now - last));
            last = now;
        }
    }
}
