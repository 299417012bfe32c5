using CasPaxos.Demo;

namespace CasPaxos.Orleans.Fault.Tests;

public sealed class DemoTimelineTests
{
    [Fact]
    public async Task The_table_goes_on_while_an_event_takes_longer_than_the_load_was_planned()
    {
        var (lines, restarted) = (new List<string>(), new TaskCompletionSource());
        DemoEvent[] events = [new(1, "restart", () => restarted.Task), new(2, "kill", () => Task.CompletedTask)];

        await Timeline.RunAsync(seconds: 2, events, Line, lines.Add);

        Assert.Equal(["  ----- restart", "line", "line", "line"], lines[..4]);
        Assert.Contains("  ----- kill", lines);
        Assert.Equal("line", lines[^1]);

        string Line(TimeSpan elapsed, TimeSpan since)
        {
            _ = lines.Count == 3 && restarted.TrySetResult();
            return since > TimeSpan.FromSeconds(0.4) ? "line" : $"a line for only {since}";
        }
    }
}
