using System.Collections.Immutable;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Slots;

/// <summary>
/// The stores of all slots, opened before the silo joins the cluster. Without a quorum of databases, a silo does not
/// start. If databases fail later, the silo continues to run.
/// </summary>
internal sealed partial class SiloSlots(
    IOptions<CasPaxosOptions> options, IServiceProvider services, ILogger<SiloSlots> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    // Grain storages are ready after the application's services have started. Acceptors must be ready before the silo
    // is.
    private const int GrainStorageStage = ServiceLifecycleStage.ApplicationServices + 1;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly Lazy<string[]> _addresses = new(
        () => [.. options.Value.Slots.Select((slot, position) => slot.FindAddress(services, position))]);

    private OpenedCluster? _cluster;
    private volatile View? _view;

    /// <summary>The newest configuration that this silo knows.</summary>
    public Configuration Configuration => Current.Configuration;

    /// <summary>Limits of proposers and queues on this silo.</summary>
    public RegisterClientOptions ClientOptions { get; } = new()
    {
        Timeout = options.Value.Timeout,
        ProposersMax = options.Value.ProposersMax,
        ProposerBytesMax = options.Value.ProposerBytesMax,
        Proposer = new() { CombineMax = RequestMessage.BatchMax }, // One round for all that a message brings.
    };

    /// <summary>
    /// True if enough slots can list their registers for a complete listing. Slots in grain storage cannot.
    /// </summary>
    public bool CanList => Current.Listing is var listing && Configuration.IsReadQuorum(listing);

    /// <summary>True if no slot is in grain storage.</summary>
    public bool AllList => Current is var view && view.Listing == view.Configuration.All;

    /// <summary>False while the silo is starting.</summary>
    public bool IsOpen => _view is not null;

    /// <summary>
    /// The slots of the newest configuration. While the silo is starting, as many as the options name.
    /// </summary>
    public SlotSet All => _view?.Configuration.All ?? SlotSet.First(options.Value.Slots.Count);

    /// <summary>The slots whose stores are on nodes. None while the silo is starting.</summary>
    public SlotSet Nodes => _view?.Nodes ?? default;

    private View Current => _view ?? throw new InvalidOperationException("The slots are opened when the silo starts.");

    /// <summary>Returns a slot; null if no member of the newest configuration has this incarnation there.</summary>
    public OpenedSlot? Find(int slot, Guid incarnation) =>
        Current.Slots.ElementAtOrDefault(slot) is { } opened && opened.Incarnation == incarnation ? opened : null;

    /// <summary>
    /// Returns the slot of the store that a label names; null for no label, or if no member of the newest configuration
    /// has the store. While the silo is starting, the options decide.
    /// </summary>
    /// <param name="label">See <see cref="SlotLabel.Of"/>.</param>
    public int? FindSlot(string? label) =>
        label is not null && (_view?.Labels ?? ToLabels(_addresses.Value)).TryGetValue(label, out var slot)
            ? slot
            : null;

    /// <summary>
    /// Returns the store at an address, which is to join; null if it cannot be reached from this silo.
    /// </summary>
    public NewMember? FindNewMember(string address) => _cluster!.Members.FindNew(address);

    /// <summary>Uses a configuration from now on, if it is newer.</summary>
    /// <exception cref="ArgumentException">It is of another cluster.</exception>
    public void Use(Configuration configuration)
    {
        lock (_gate)
        {
            if (configuration.ClusterId != Configuration.ClusterId)
            {
                throw new ArgumentException(
                    $"The configuration is of cluster {configuration.ClusterId}, not {Configuration.ClusterId}.");
            }

            if (configuration.Epoch > Configuration.Epoch)
            {
                var before = Current.Slots.OfType<OpenedSlot>();
                _view = ToView(_cluster!, configuration);
                foreach (var left in before.Where(slot => configuration.FindSlot(slot.Incarnation) is null))
                {
                    // If it knows the members, processes with its address still find the cluster. It may be lost.
                    Task.Run(() => left.Acceptor.ConfigureAsync(configuration, CancellationToken.None)).Ignore();
                }

                LogOpened(configuration.ClusterId, configuration.Epoch, configuration.Slots);
            }
        }
    }

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe<SiloSlots>(
            options.Value.Slots.Any(slot => slot.IsInGrainStorage)
                ? GrainStorageStage
                : ServiceLifecycleStage.RuntimeStorageServices,
            OpenAsync);

    /// <summary>
    /// Closes the connections that no other provider of this process uses. A second call does nothing.
    /// </summary>
    public void Dispose() => _cluster?.Dispose();

    private View ToView(OpenedCluster cluster, Configuration configuration)
    {
        var slots = cluster.Open(configuration);

        // If a store is replaced at its own address, the silo there belongs to the new one.
        var addresses = slots.Select((slot, number) => configuration.Halves[^1].Slots.Contains(number)
            || slots.Count(other => other?.Address == slot?.Address) == 1 ? slot?.Address : null);
        return new View(
            configuration,
            slots,
            Listing: Where(static slot => slot.CanList),
            Nodes: Where(static slot => SlotLabel.IsNode(slot.Address)),
            ToLabels(addresses));

        SlotSet Where(Func<OpenedSlot, bool> holds) => slots.Index().Where(slot => slot.Item is { } item && holds(item))
            .Aggregate(default(SlotSet), static (set, slot) => set.With(slot.Index));
    }

    /// <summary>Returns the slots by the labels of the silos next to them.</summary>
    /// <param name="addresses">By slot, the address of its store; null if it cannot be reached from here.</param>
    private Dictionary<string, int> ToLabels(IEnumerable<string?> addresses)
    {
        var labels = new Dictionary<string, int>();
        foreach (var (slot, address) in addresses.Index())
        {
            _ = address is not null
                && labels.TryAdd(SlotLabel.Of(address, Array.IndexOf(_addresses.Value, address)), slot);
        }

        return labels;
    }

    private async Task OpenAsync(CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(options.Value.StartTimeout);
        while (_cluster is null)
        {
            try
            {
                _cluster = await SlotStoreFactory.OpenAsync(services, options.Value, cancellationToken);
            }
            catch (SlotStoreException failure) when (failure.MayPass && !deadline.IsCancellationRequested)
            {
                LogNotOpen(failure.Message);
                await Task.Delay(RetryAfter, deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        foreach (var warning in _cluster.Warnings)
        {
            LogWarning(warning);
        }

        _view = ToView(_cluster, _cluster.Configuration);
        LogOpened(Configuration.ClusterId, Configuration.Epoch, Configuration.Slots);
    }

    /// <summary>The slots of a configuration, which of them can list or are nodes, and their labels.</summary>
    private sealed record View(
        Configuration Configuration,
        ImmutableArray<OpenedSlot?> Slots,
        SlotSet Listing,
        SlotSet Nodes,
        Dictionary<string, int> Labels);

    [LoggerMessage(2001, LogLevel.Information, "Cluster {ClusterId}, epoch {Epoch}, {Slots} slots.")]
    private partial void LogOpened(Guid clusterId, long epoch, int slots);

    [LoggerMessage(2002, LogLevel.Warning, "The slots cannot be opened yet: {Reason}")]
    private partial void LogNotOpen(string reason);

    [LoggerMessage(2003, LogLevel.Warning, "{Warning}")]
    private partial void LogWarning(string warning);
}
