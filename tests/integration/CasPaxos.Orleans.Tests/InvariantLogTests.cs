using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Tests;

/// <summary>It runs alone, because every host of the process logs a failed assertion.</summary>
[CollectionDefinition(nameof(InvariantLogTests), DisableParallelization = true)]
[Collection(nameof(InvariantLogTests))]
public sealed class InvariantLogTests : ILogger
{
    private readonly List<(LogLevel Level, int Id, string Text)> _log = [];

    [Fact]
    public void An_open_host_logs_the_first_failed_assertion_of_a_minute_with_its_stack()
    {
        using var closed = new CancellationTokenSource();
        this.LogBrokenInvariants(TimeProvider.System, new CancellationToken(canceled: true));
        this.LogBrokenInvariants(TimeProvider.System, closed.Token);

        Invariant.Report("one is two");
        Invariant.Report("two is three");
        closed.Cancel();

        var (level, id, text) = Assert.Single(_log);
        Assert.Equal((LogLevel.Critical, 2016), (level, id));
        Assert.Contains("This invariant is broken: one is two.", text, StringComparison.Ordinal);
        Assert.Contains(nameof(InvariantLogTests), text, StringComparison.Ordinal);
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter) => _log.Add((logLevel, eventId.Id, formatter(state, exception)));
}
