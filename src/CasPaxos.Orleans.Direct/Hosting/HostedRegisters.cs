using CasPaxos.Orleans.Health;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Following;
using CasPaxos.Registers.Roots;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Proposers for the slots of a host, with queues and an admission of their own. A derived class is the transport to
/// the slots. Outcomes and exceptions can be sent between silos, and to clients.
/// </summary>
internal abstract class HostedRegisters : IRegisterClient, IHasParts, IHasEnvironment
{
    private readonly Lazy<RegisterClient> _client;

    protected HostedRegisters(RegisterHost host, RegisterHostOptions options, int stripes)
    {
        (Host, Stripes, Timeout) = (host, stripes, options.Limits.Timeout);
        _client = new(() =>
        {
            var limits = options.Limits with { HostEnvironment = host.HostEnvironment };
            var client = new RegisterClient(
                host.View.Configuration, stripes, Connect, StripeOf, options.Catalog(), limits);
            host.Logger.LogAlarmsOf(client);
            host.Logger.LogBrokenInvariants(Time, host.Closed);
            Created(client);
            return client;
        });
        Parts = HostedParts.StoreOf(this, host, options, TryOpenAsync);
    }

    public TimeProvider Time => TimeProvider.System;

    /// <summary>The client. It exists only when the host is open.</summary>
    public RegisterClient Client => Host.IsOpen ? _client.Value : throw new InvalidOperationException(Host.Problem);

    /// <summary>Finds the client that can reach the cluster's own records; null if these registers have none.</summary>
    public static RegisterClient? ClientOf(IRegisterClient registers) =>
        registers.Find<HostedRegisters>()?.Client ?? registers.Find<RegisterClient>();

    public bool IsOpen => Host.IsOpen;

    public JobPlace Caretaker => Host.Caretaker;

    public int Stripes { get; }

    public PartStore Parts { get; }

    public RegisterHost Host { get; }

    public HostEnvironment HostEnvironment => Host.HostEnvironment;

    private TimeSpan Timeout { get; }

    public virtual Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        Host.IsOpen
            ? Client.ExecuteAsync(key, operation, timeout, cancellationToken)
            : OpenAndExecuteAsync(key, operation, timeout, cancellationToken);

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        Host.IsOpen ? Client.ReadPossiblyStaleAsync(key, cancellationToken) : this.GetAsync(key, cancellationToken);

    /// <exception cref="RegisterGrainUnavailableException">Too few slots have answered.</exception>
    public async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        if (!Host.IsOpen && await TryOpenAsync(Timeout, cancellationToken) is { } problem)
        {
            throw GrainOutcomes.CannotList(problem);
        }

        if (Host.Needs.Obstacle is { } obstacle)
        {
            throw GrainOutcomes.CannotList(obstacle);
        }

        var hint = Host.View is var view && view.Listing == view.Configuration.All
            ? ""
            : " Replicas in grain storage cannot list registers, so all others are needed.";
        return await GrainOutcomes.ListAsync(Client, query, hint, cancellationToken);
    }

    /// <inheritdoc cref="ListingNeeds"/>
    public ListingNeeds Needs => Host.Needs;

    /// <summary>Returns the stores as one follower sees them. The host must be open.</summary>
    public FollowedCluster Follow() => new(Client, Host.Use);

    /// <inheritdoc cref="ChangeLogHint.Give"/>
    public void HintAtChangeLog() => Host.ChangeLogHint.Give(Client, Host.Logger);

    public Exception ToException(RegisterKey key, Outcome outcome) => GrainOutcomes.ToException(key, outcome);

    /// <summary>Asks the slots for their status, and updates <see cref="RegisterHost.LatestLook"/>.</summary>
    public abstract Task LookAsync(CancellationToken cancellationToken);

    /// <summary>Returns the way to a slot for a stripe of the registers.</summary>
    protected abstract IAcceptor Reach(Configuration configuration, int slot, int stripe, OpenedSlot store);

    /// <summary>Called when an operation finds the host closed. Returns why it still is; null if open.</summary>
    protected abstract Task<string?> TryOpenAsync(TimeSpan patience, CancellationToken cancellationToken);

    protected virtual void Created(RegisterClient client)
    {
    }

    private async Task<Outcome> OpenAndExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var patience = TimeLimit.OfTimeout(timeout ?? Timeout).Blind;
        return await TryOpenAsync(patience, cancellationToken) is { } problem
            ? new Outcome.Unavailable(problem)
            : await ExecuteAsync(key, operation, timeout, cancellationToken);
    }

    private IReadOnlyList<IAcceptor?> Connect(Configuration configuration, int stripe) =>
    [
        .. Host.Use(configuration).Select((store, slot) => store is null
            ? null
            : new RedactingAcceptor(slot, Reach(configuration, slot, stripe, store), Host.Logger, Time)
            {
                Closed = Host.Closed,
                Snapshots = (store.Acceptor as ISnapshotSource)?.Snapshots,
                Unlisted = store.CanList ? null : store.Acceptor as IListsForChanges,
            }),
    ];

    /// <summary>Hashes the key's bytes, since the hash codes of strings differ between processes.</summary>
    private int StripeOf(RegisterKey key) => Stripes == 1 ? 0 : (int)(StableHash.ComputeHash(key.ToUtf8()) % Stripes);
}

/// <summary>Registers that ask the stores themselves. They work without a running silo.</summary>
internal class DirectRegisters : HostedRegisters, IHealthSource
{
    public DirectRegisters(RegisterHost host, RegisterHostOptions options)
        : base(host, options, stripes: 1)
    {
        Name = options.Name;
        if (host.Services.GetService<HealthSources>() is { } health)
        {
            health.Add(this);
            host.Closed.Register(() => health.Remove(this));
        }
    }

    public string Name { get; }

    public async Task<RegisterHealth> AskAsync(CancellationToken cancellationToken)
    {
        if (!Host.IsOpen)
        {
            return new RegisterHealth(HasQuorum: false, [], Host.Problem);
        }

        var (configuration, slots) = Host.View;
        var status = await SlotLooks.AskAsync(configuration, slots, HealthLooks.SlotPatience, cancellationToken);
        Host.LatestLook = new(configuration, status);
        return ServiceHealth.Of(status, configuration);
    }

    public override Task LookAsync(CancellationToken cancellationToken) => AskAsync(cancellationToken);

    protected override IAcceptor Reach(Configuration configuration, int slot, int stripe, OpenedSlot store) =>
        store.Acceptor;

    /// <summary>The details are only in the log, because the reason may be sent to a client.</summary>
    protected override async Task<string?> TryOpenAsync(TimeSpan patience, CancellationToken cancellationToken) =>
        await Host.TryOpenAsync(patience, cancellationToken) is null
            ? null
            : $"The registers' databases cannot be used. {PublicProblems.NoQuorum}";

    protected override void Created(RegisterClient client) =>
        Host.Closed.Register(client.Configurations.Follow().Dispose);
}
