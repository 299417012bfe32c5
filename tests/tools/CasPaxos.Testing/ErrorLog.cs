using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Testing;

/// <summary>Keeps the errors that a host logs.</summary>
public sealed class ErrorLog : ILoggerProvider, ILogger
{
    private readonly ConcurrentQueue<string> _errors = new();

    /// <summary>The messages, each with that of its exception.</summary>
    public IReadOnlyCollection<string> Errors => _errors;

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => this;

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    /// <inheritdoc/>
    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel))
        {
            _errors.Enqueue($"{formatter(state, exception)} {exception?.Message}");
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    /// <summary>Fails with the full text of the errors, if there are any.</summary>
    public void RequireNone()
    {
        if (!_errors.IsEmpty)
        {
            throw new InvalidOperationException($"The host has logged errors:\n{string.Join('\n', _errors)}");
        }
    }
}
