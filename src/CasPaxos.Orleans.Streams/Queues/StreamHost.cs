using CasPaxos.Logs;
using CasPaxos.Orleans.Direct;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Streaming;

/// <summary>What the queues of one provider share on a silo.</summary>
internal sealed class StreamHost : IDisposable
{
    /// <summary>A busy queue would fill a usual tail in two appends, and each segment costs a write too.</summary>
    private const int TailBytes = 16 * 1024;

    private readonly IRegisterClient _registers;
    private readonly ProviderLogs _logs;

    public StreamHost(
        ProviderName provider, CasPaxosStreamOptions options, IRegisterClient registers, QueueMap map, ILogger logger)
    {
        (Provider, Options, Limits, Map) = (provider, options, ProviderLimits.Of(options), map);
        (_registers, Time) = (registers, registers.Time);
        _logs = new ProviderLogs(registers, logger) { Limits = { TailBytes = TailBytes } };
        (Catalog, Reports) = (new StreamCatalog(Logs), new StreamReports(logger));
        Histories = new QueueHistories(Time, Reports);
    }

    public ProviderName Provider { get; }

    public CasPaxosStreamOptions Options { get; }

    public ProviderLimits Limits { get; }

    public QueueMap Map { get; }

    /// <summary>Null if the provider has only explicit subscriptions.</summary>
    public required ImplicitSubscribers? Implicit { get; init; }

    /// <summary>The id of this silo's cluster.</summary>
    public required string Cluster { get; init; }

    /// <summary>True if a subscription without a token begins with the oldest retained event.</summary>
    public bool BeginsEarliest { get; init; }

    /// <summary>Null unless <see cref="BeginsEarliest"/>.</summary>
    public NewSubscriptions? NewSubscriptions => BeginsEarliest ? new(Logs, Provider) : null;

    public StreamReports Reports { get; }

    public QueueHistories Histories { get; }

    public LogClient Logs => _logs.Client;

    public StreamCatalog Catalog { get; }

    public TimeProvider Time { get; }

    private QueueName FirstQueue => new(Provider, 0);

    /// <summary>Checks the number of queues, if it is stored yet.</summary>
    /// <exception cref="OrleansConfigurationException">It differs from that of the options.</exception>
    public async Task CheckQueuesAsync(CancellationToken cancellationToken)
    {
        if (await Logs.GetLog(FirstQueue.Log).GetStateAsync(cancellationToken: cancellationToken) is { } state)
        {
            Check(state);
        }
    }

    /// <summary>
    /// Takes over the log of a queue. The first queue is always created first, so its metadata decides the number of
    /// queues, also if silos with different settings start together.
    /// </summary>
    public async Task<LogWriter> OpenAsync(QueueName queue, CancellationToken cancellationToken)
    {
        var metadata = new Dictionary<string, string> { [StoredQueue.QueuesKey] = StoredQueue.Text(Options.Queues) };
        var log = await FindOrCreateAsync(FirstQueue);
        log = queue == FirstQueue ? log : await FindOrCreateAsync(queue);
        return await log.TakeOverAsync(cancellationToken: cancellationToken);

        async Task<Log> FindOrCreateAsync(QueueName name)
        {
            var found = Logs.GetLog(name.Log);
            Check(await found.GetStateAsync(cancellationToken: cancellationToken)
                ?? (await found.CreateAsync(metadata, cancellationToken)).State);
            return found;
        }
    }

    /// <inheritdoc cref="ImportHistory.FindLastAsync"/>
    public Task<(ConfigurationEvent? End, bool IsRunning)> FindLastImportAsync() =>
        ImportHistory.FindLastAsync(_registers);

    public void Dispose() => _logs.Dispose();

    private void Check(LogState state)
    {
        if (new StoredQueue(FirstQueue, state).Queues is var queues && queues != Options.Queues)
        {
            throw new OrleansConfigurationException(
                $"The stream provider '{Provider.Name}' has {queues} queues, but {nameof(Options.Queues)} is " +
                $"{Options.Queues}. Streams would change their queues, which loses or reorders events. Set it to " +
                $"{queues}, or add a provider with another name and move the application to it.");
        }
    }
}
