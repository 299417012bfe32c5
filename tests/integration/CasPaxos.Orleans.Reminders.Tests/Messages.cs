using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Reminders.Tests;

/// <summary>Records log messages.</summary>
internal sealed class Messages : ILogger
{
    private readonly ConcurrentQueue<string> _all = new();

    public IReadOnlyCollection<string> All => _all;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter) => _all.Enqueue(formatter(state, exception));
}
