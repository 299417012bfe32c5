using System.Collections.Immutable;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Owns the slots of one cluster of registers in this process. It opens them, keeps up with their configuration, erases
/// deleted registers, and closes them. Without a quorum, a silo does not start. If slots fail later, it keeps running.
/// Safe for concurrent use.
/// </summary>
#pragma warning disable CA2213 // The semaphore and the token source have no handles, and late callers still use them.
internal sealed partial class RegisterHost : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _opening = new(1);
    private readonly CancellationTokenSource _closed = new();
#pragma warning restore CA2213
    private readonly Lazy<HostedRegisters> _registers;
    private readonly WaitReasons _reasons = new(TimeProvider.System);
    private readonly MissingReplicas _missing;
    private readonly ILogger _logger;
    private OpenedCluster? _cluster;
    private volatile SlotView? _view;

    public RegisterHost(RegisterHostOptions options, IServiceProvider services, ILogger logger)
    {
        (Options, Services, _logger) = (options, services, logger);
        HostEnvironment = HostEnvironment.Of(services);
        _missing = new(services);
        _registers = new(options.Connect ?? (() => new DirectRegisters(this, options)));
        (Restore, Needs) = (new RestoreGate(this), new ListingNeeds(this));
        Caretaker = JobPlace.Caretaker(IsCaretaker);
    }

    public RegisterHostOptions Options { get; }

    public IServiceProvider Services { get; }

    public HostEnvironment HostEnvironment { get; }

    public ILogger Logger => _logger;

    public ChangeLogHint ChangeLogHint { get; } = new();

    public HostedRegisters Registers => _registers.Value;

    /// <summary>
    /// The silo that does the background work for these slots. Silos of all releases must choose the same one.
    /// </summary>
    public JobPlace Caretaker { get; }

    public RestoreGate Restore { get; }

    public ListingNeeds Needs { get; }

    /// <summary>False while the silo is starting.</summary>
    public bool IsOpen => _view is not null;

    /// <summary>Why the slots are not open yet. It is for operators, and must not be sent to clients.</summary>
    public string Problem { get; private set; } = "The replicas have not been opened yet.";

    /// <summary>The slots of the newest configuration that this process knows.</summary>
    public SlotView View =>
        _view ?? throw new InvalidOperationException("The replicas are opened when the silo starts.");

    /// <summary>The last status of the slots, whoever has asked for it; null before the first one.</summary>
    public ReplicaLook? LatestLook { get; set; }

    /// <summary>Cancelled when the host is disposed.</summary>
    public CancellationToken Closed => _closed.Token;

    /// <summary>Returns a slot; null if no member of the newest configuration has this incarnation there.</summary>
    public OpenedSlot? Find(int slot, Guid incarnation) =>
        View.Slots.ElementAtOrDefault(slot) is { } opened && opened.Incarnation == incarnation ? opened : null;

    /// <summary>Returns the store at an address, which is to join; null if it cannot be reached from here.</summary>
    public NewMember? FindNewMember(string address) => _cluster!.Members.FindNew(address);

    /// <summary>Returns the slots of a configuration, and uses it from now on if it is the newest.</summary>
    /// <exception cref="ArgumentException">It is of another cluster.</exception>
    public ImmutableArray<OpenedSlot?> Use(Configuration configuration)
    {
        lock (_gate)
        {
            var before = View;
            if (configuration.ClusterId != before.Configuration.ClusterId)
            {
                throw new ArgumentException(
                    $"The configuration is of cluster {configuration.ClusterId}, not " +
                    $"{before.Configuration.ClusterId}.");
            }

            if (configuration.Epoch <= before.Configuration.Epoch)
            {
                return configuration.Epoch == before.Configuration.Epoch ? before.Slots : _cluster!.Open(configuration);
            }

            Show(configuration);
            foreach (var left in before.Slots.OfType<OpenedSlot>()
                .Where(slot => configuration.FindSlot(slot.Incarnation) is null))
            {
                // If it knows the members, processes with its address still find the cluster. It may be lost.
                Detached.Run(() => left.Acceptor.ConfigureAsync(configuration, CancellationToken.None)).Ignore();
            }

            return View.Slots;
        }
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        lifecycle.Subscribe($"CasPaxos {Options.Name}", Options.Stage, StartAsync);
        JobRunner.Of(Services).Add(lifecycle, ErasingJob.Of(this));
    }

    /// <summary>Opens the slots for a silo, and waits until no restore is under way.</summary>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        await OpenAsync(cancellationToken);
        await Restore.PassAsync(cancellationToken);
        await _missing.RequireWholeInitAsync(this, cancellationToken);
    }

    /// <summary>A client for the start. <see cref="Registers"/> may need grains, which cannot run yet.</summary>
    public RegisterClient NewStartClient() => new(
        View.Configuration,
        stripes: 1,
        (configuration, _) => [.. Use(configuration).Select(static slot => slot?.Acceptor)],
        static _ => 0,
        options: new() { HostEnvironment = HostEnvironment });

    /// <summary>Waits until the slots are open, or throws the exception that the options make.</summary>
    public async Task OpenAsync(CancellationToken cancellationToken)
    {
        if (await TryOpenAsync(Options.StartTimeout, cancellationToken) is { } failure)
        {
            throw Options.Refuse(failure);
        }
    }

    /// <summary>Opens the slots, unless they are open. Retries as long as waiting may help.</summary>
    /// <returns>The last failure; null if the slots are open.</returns>
    public async Task<ClusterException?> TryOpenAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        var began = RunningTime.OfProcess.GetTimestamp();
        while (await TryOpenOnceAsync(cancellationToken) is { } failure)
        {
            if (!failure.MayPass || (patience != Timeout.InfiniteTimeSpan
                && RunningTime.OfProcess.GetElapsedTime(began) + RetryAfter >= patience))
            {
                return failure;
            }

            await Task.Delay(RetryAfter, cancellationToken);
        }

        return null;
    }

    /// <summary>Closes the connections that no other host of this process shares. A second call does nothing.</summary>
    public void Dispose() => _closed.Cancel();

    private async Task<ClusterException?> TryOpenOnceAsync(CancellationToken cancellationToken)
    {
        await _opening.WaitAsync(cancellationToken);
        try
        {
            if (!IsOpen)
            {
                _cluster = await (Options.Gate?.Invoke(OpenAsync, cancellationToken) ?? OpenAsync());
                Closed.Register(_cluster.Dispose);
                Show(_cluster.Configuration); // Throws if the host was disposed meanwhile.
                foreach (var warning in _cluster.Warnings.Concat(DatabaseStores.FindCaveats(_cluster.Configuration)))
                {
                    LogWarning(warning);
                }
            }

            return null;
        }
        catch (ClusterException failure)
        {
            Report(failure.Message);
            return failure;
        }
        finally
        {
            _opening.Release();
        }

        Task<OpenedCluster> OpenAsync() => Options.OpenAsync(Services, cancellationToken);
    }

    private void Show(Configuration configuration)
    {
        _view = new SlotView(configuration, _cluster!.Open(configuration));
        LogOpened(configuration.ClusterId, configuration.Epoch, configuration.Slots);
        Needs.Update();
        _missing.Update(configuration, _cluster.IntendedSlots);
    }

    private void Report(string problem)
    {
        Problem = problem;
        if (!_reasons.IsDue(problem))
        {
            return;
        }

        if (Options.StartTimeout == Timeout.InfiniteTimeSpan)
        {
            LogWaits(problem);
        }
        else
        {
            LogNotOpen(problem);
        }
    }

    /// <summary>Returns true if this silo sweeps a team. The host must be open.</summary>
    public bool CaresFor(Configuration team) =>
        View.Configuration.Teams.Length > 1 && Options.FindTeamCaretaker?.Invoke(team.All) is { } silo
            ? silo.Equals(Services.GetRequiredService<ILocalSiloDetails>().SiloAddress)
            : IsCaretaker();

    private bool IsCaretaker()
    {
        // Resolved late, because the membership itself may be in these slots.
        var caretaker = Options.FindCaretaker is { } find
            ? find()
            : Services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
                .Where(static member => member.Status == SiloStatus.Active).Min(static member => member.SiloAddress);
        return Services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Equals(caretaker);
    }

    [LoggerMessage(2001, LogLevel.Information, "Cluster {ClusterId}, epoch {Epoch}, {Slots} replicas.")]
    private partial void LogOpened(Guid clusterId, long epoch, int slots);

    [LoggerMessage(2002, LogLevel.Warning, "The replicas cannot be opened yet: {Reason}")]
    private partial void LogNotOpen(string reason);

    [LoggerMessage(2003, LogLevel.Warning, "{Warning}")]
    private partial void LogWarning(string warning);

    [LoggerMessage(2031, LogLevel.Warning, "This silo waits before it joins the cluster. {Reason}")]
    private partial void LogWaits(string reason);
}

/// <summary>The opened slots of one configuration.</summary>
/// <param name="Configuration">The members.</param>
/// <param name="Slots">Their stores, by number; null for a number that is not in use.</param>
internal sealed record SlotView(Configuration Configuration, ImmutableArray<OpenedSlot?> Slots)
{
    /// <summary>The slots that can list their registers. Those in grain storage cannot.</summary>
    public SlotSet Listing { get; } = Where(Slots, static slot => slot.CanList);

    /// <summary>The slots whose stores are on nodes.</summary>
    public SlotSet Nodes { get; } = Where(Slots, static slot => SlotAddresses.IsNode(slot.Address));

    /// <summary>True if enough slots can list their registers for a complete listing.</summary>
    public bool CanList => Configuration.IsReadQuorum(Listing);

    private static SlotSet Where(ImmutableArray<OpenedSlot?> slots, Func<OpenedSlot, bool> holds) => slots.Index()
        .Where(slot => slot.Item is { } item && holds(item))
        .Aggregate(default(SlotSet), static (set, slot) => set.With(slot.Index));
}
