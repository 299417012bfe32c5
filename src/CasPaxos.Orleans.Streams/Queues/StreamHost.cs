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

    private readonly Lock _gate = new();
    private readonly IRegisterClient _registers;
    private readonly ProviderLogs _logs;

    public StreamHost(
        ProviderName provider, CasPaxosStreamOptions options, IRegisterClient registers, QueueMap map, ILogger logger)
    {
        (Provider, Options, Limits, Map) = (provider, options, ProviderLimits.Of(options, []), map);
        (_registers, Time) = (registers, registers.Time);
        _logs = new ProviderLogs(registers, logger) { Limits = { TailBytes = TailBytes, ReservesUploads = true } };
        (Catalog, Reports) = (new StreamCatalog(Logs), new StreamReports(logger));
        Histories = new QueueHistories(Time, Reports);
    }

    public ProviderName Provider { get; }

    public CasPaxosStreamOptions Options { get; }

    public ProviderLimits Limits { get; private set; }

    /// <summary>The numbers of queues that the provider has had, as last read; none if it is new.</summary>
    public int[] Counts
    {
        get;
        set
        {
            lock (_gate)
            {
                (field, Limits) = (value, ProviderLimits.Of(Options, value));
                Map.SetQueues(Provider.Name, Limits.Queues);
            }
        }
    } = [];

    public QueueMap Map { get; }

    public HostEnvironment HostEnvironment { get; init; } = HostEnvironment.Default;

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

    /// <summary>Reads and checks the number of queues, if it is stored yet.</summary>
    /// <exception cref="OrleansConfigurationException">It cannot be read yet, or rise as configured.</exception>
    public async Task CheckQueuesAsync(CancellationToken cancellationToken)
    {
        if (_registers.Find<HostedRegisters>() is
            { IsOpen: false, Host.Options.Stage: > ServiceLifecycleStage.ApplicationServices })
        {
            throw new OrleansConfigurationException(
                $"The stream provider '{Provider.Name}' starts before the replicas in grain storage are open. Move " +
                "them to databases or nodes, as docs/runbooks/leave-grain-storage.md shows. If only a minority is in " +
                "grain storage, you can instead set the provider's InitStage to ApplicationServices + 2.");
        }

        Counts = await new QueueCounts(Logs, Provider).ReadAsync(cancellationToken);
        if (SplitRules.FindProblem(Provider.Name, Limits.Queues, Options.Queues) is { } problem)
        {
            throw new OrleansConfigurationException(problem);
        }
    }

    /// <inheritdoc cref="ImportHistory.FindLastAsync"/>
    public Task<(ConfigurationEvent? End, bool IsRunning)> FindLastImportAsync() =>
        ImportHistory.FindLastAsync(_registers);

    public void Dispose() => _logs.Dispose();
}
