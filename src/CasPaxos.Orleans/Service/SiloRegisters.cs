using CasPaxos.Coordination;
using CasPaxos.Coordination.Watches;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Coordinating;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// The register service of this silo: its proposers, with acceptor grains as their transport. The grains and providers
/// of the silo use it without a grain call.
/// </summary>
internal sealed class SiloRegisters(
    RegisterHost host, LocalAcceptors local, IGrainFactory grains, IOptions<CasPaxosOptions> options)
    : HostedRegisters(host, host.Options, options.Value.Shards), IWatchable
{
    // Resolved late, because the membership may itself use the registers.
    private readonly Lazy<AcceptorMap> _map = new(host.Services.GetRequiredService<AcceptorMap>);

    /// <summary>The newest configuration that the proposers know.</summary>
    public Configuration Configuration => Client.Configuration;

    public WatchSource CreateSource(ProcessContext process) => new SiloWatchSource(process, this, Host);

    public override Task LookAsync(CancellationToken cancellationToken) =>
        Host.Services.GetRequiredService<ServiceReporter>().StatusAsync(HealthLooks.SlotPatience, cancellationToken);

    /// <summary>Returns the acceptor grain of a slot for a stripe of the registers.</summary>
    public AcceptorGrainProxy FindAcceptor(Configuration configuration, int slot, int stripe) => new(
        slot,
        configuration.Incarnations[slot],
        grains.GetGrain<IAcceptorGrain>(new AcceptorAddress(slot, stripe).ToString()),
        options.Value.AcceptorTimeout,
        () => local.Find(new AcceptorAddress(slot, stripe), configuration.Incarnations[slot]),
        new GrainBypass(
            () => _map.Value.MayBypass(slot) ? Host.Find(slot, configuration.Incarnations[slot]) : null,
            () => _map.Value.Place(new AcceptorAddress(slot, stripe)) is not null,
            TimeProvider.System));

    /// <summary>Applies an operation from a message.</summary>
    public async Task<OutcomeMessage> ExecuteAsync(
        RegisterKey key, OperationMessage operation, CancellationToken cancellationToken)
    {
        try
        {
            var outcome = Client.ExecuteOwnAsync(key, operation.ToOperation(), operation.Timeout, cancellationToken);
            return Answer(key, await outcome.ConfigureAwait(false));
        }
        catch (RegisterCanceledException cancelled)
        {
            return Answer(key, cancelled.Outcome); // The outcome says more than the cancellation.
        }
    }

    /// <summary>Returns a current or earlier position of a register, as an applied outcome without a value.</summary>
    public async Task<OutcomeMessage> LocateAsync(RegisterKey key, CancellationToken cancellationToken)
    {
        var known = new Outcome.Applied(ETag.Absent, Snapshot.Absent);
        try
        {
            var outcome = Client.Position(key) is null ? await Client.GetAsync(key, cancellationToken) : known;
            return Answer(key, outcome is Outcome.Applied ? known : outcome);
        }
        catch (RegisterCanceledException cancelled)
        {
            return Answer(key, cancelled.Outcome);
        }
    }

    /// <summary>Returns the latest state that this silo has seen.</summary>
    public async Task<OutcomeMessage> ReadSeenAsync(RegisterKey key, CancellationToken cancellationToken) =>
        Answer(key, await Client.ReadPossiblyStaleAsync(key, cancellationToken));

    protected override IAcceptor Reach(Configuration configuration, int slot, int stripe, OpenedSlot store) =>
        FindAcceptor(configuration, slot, stripe);

    /// <summary>A time to live needs the scan, and must not delete a state under a storage's own prefix.</summary>
    protected override void Created(RegisterClient client)
    {
        var states = new Lazy<string[]>(() => [.. Host.Services.GetServices<ReservedPrefix>().Select(one => one.Text)]);
        client.Lifetimes.FindRefusal = key =>
            Array.Find(states.Value, one => key.Text.StartsWith(one, StringComparison.Ordinal)) is { } prefix
                ? ManagedKeys.Explain(prefix)
                : Host.Services.GetRequiredService<SiloVersions>().HasOldService()
                    ? "A silo of release 0.8 runs, whose changes would remove it. Upgrade all silos first."
                : Needs.Obstacle;
    }

    /// <summary>Only the lifecycle opens the slots, because some may be in grain storages that start later.</summary>
    protected override Task<string?> TryOpenAsync(TimeSpan patience, CancellationToken cancellationToken) =>
        Task.FromResult<string?>("This silo is starting and has not opened its replicas yet.");

    private OutcomeMessage Answer(RegisterKey key, Outcome outcome) =>
        OutcomeMessage.From(outcome, Client.Position(key));
}
