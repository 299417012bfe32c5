using System.Collections.Concurrent;
using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Tests;

/// <summary>An outage does not cause a log entry for every grain.</summary>
public sealed class SummarizingLoggerTests : ILogger<string>
{
    private readonly ConcurrentQueue<string> _entries = [];

    [Fact]
    public async Task Repeated_warnings_are_counted_and_hide_no_other_event()
    {
        var time = new ManualClock();
        var logger = new SummarizingLogger<string>(this, time);
        for (var i = 0; i < 1000; i++)
        {
            Warn(1, "often");
        }

        Warn(2, "once");
        time.Advance(SummarizingLogger<string>.Period);
        await Eventually.HoldsAsync(() => Task.FromResult(_entries.Count > 11));
        Warn(1, "again");

        Assert.Equal(
            [.. Enumerable.Repeat("often", 10), "once", "Event 1 occurred 990 more times in the last 10 s.", "again"],
            _entries);

        void Warn(int id, string text) => logger.Log(LogLevel.Warning, id, text, null, static (state, _) => state);
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter) => _entries.Enqueue(formatter(state, exception));
}
