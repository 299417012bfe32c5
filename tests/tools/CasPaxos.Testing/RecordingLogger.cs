using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Testing;

/// <summary>Records the log events of all levels. As a provider, it records those of all categories.</summary>
public class RecordingLogger : ILogger, ILoggerProvider
{
    private readonly ConcurrentQueue<(int Id, string Message, Exception? Failure)> _events = new();

    public IEnumerable<int> Ids => _events.Select(static one => one.Id);

    public IEnumerable<string> Messages => _events.Select(static one => one.Message);

    /// <summary>The messages with the whole text of their exceptions, as a log file has them.</summary>
    public IEnumerable<string> Lines => _events.Select(static one => $"{one.Message} {one.Failure}");

    public void Clear() => _events.Clear();

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter) =>
        _events.Enqueue((eventId.Id, formatter(state, exception), exception));

    public void Dispose() => GC.SuppressFinalize(this);
}

/// <summary>The same, for code that asks for the logger of a type.</summary>
public sealed class RecordingLogger<T> : RecordingLogger, ILogger<T>;
