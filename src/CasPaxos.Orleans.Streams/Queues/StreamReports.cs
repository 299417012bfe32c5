using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Streaming;

/// <summary>The log events of the classes that the simulator runs too.</summary>
internal sealed partial class StreamReports(ILogger logger)
{
    /// <summary>A single failure is usual while a queue moves.</summary>
    public void Failed(QueueName queue, Exception failure, int failuresInRow) =>
        Failed(failuresInRow % 10 == 0 ? LogLevel.Warning : LogLevel.Debug, queue, failuresInRow, failure.Message);

    [LoggerMessage(4855, LogLevel.Warning,
        "The log of {Queue} was replaced, by an import, a restore or a deletion. Delivery continues with its {Lag} " +
        "undelivered events. The tokens of new events begin at {Number}.")]
    public partial void Replaced(QueueName queue, long lag, long number);

    [LoggerMessage(4856, LogLevel.Warning,
        "This cluster delivers nothing from {Queue}, because the cluster '{Cluster}' of the same service does. It " +
        "takes over when that one has stopped. Give independent clusters different service ids.")]
    public partial void Waits(QueueName queue, string cluster);

    [LoggerMessage(4857, LogLevel.Information, "This cluster now delivers from {Queue}, after cluster '{Cluster}'.")]
    public partial void TookOver(QueueName queue, string cluster);

    [LoggerMessage(EventId = 4843,
        Message = "Delivery from {Queue} waits, because {Count} calls in a row have failed. {Problem}")]
    private partial void Failed(LogLevel level, QueueName queue, int count, string problem);
}
