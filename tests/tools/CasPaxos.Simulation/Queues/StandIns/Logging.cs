namespace Microsoft.Extensions.Logging;

internal enum LogLevel
{
    Debug,
    Warning,
}

internal interface ILogger
{
    void Log(params object[] values);
}

[AttributeUsage(AttributeTargets.Method)]
internal sealed class LoggerMessageAttribute(int eventId = 0, LogLevel level = default, string message = "") : Attribute
{
    public int EventId { get; set; } = eventId;

    public LogLevel Level => level;

    public string Message { get; set; } = message;
}
