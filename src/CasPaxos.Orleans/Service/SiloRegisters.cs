using CasPaxos.Changes;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Slots;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Service;

/// <summary>The proposers of this silo, and the proxies of the acceptor grains.</summary>
internal sealed class SiloRegisters
{
    private readonly Lazy<RegisterClient> _client;
    private readonly SiloSlots _stores;
    private readonly LocalAcceptors _local;
    private readonly Lazy<SiloVersions> _versions;
    private readonly Lazy<AcceptorMap> _map;
    private readonly IGrainFactory _grains;
    private readonly CasPaxosOptions _options;
    private readonly ILogger _logger;

    public SiloRegisters(
        SiloSlots stores,
        LocalAcceptors local,
        IGrainFactory grains,
        IServiceProvider services,
        IOptions<CasPaxosOptions> options,
        ILogger<SiloRegisters> logger)
    {
        (_stores, _local, _grains, _options, _logger) = (stores, local, grains, options.Value, logger);
        _versions = new(services.GetRequiredService<SiloVersions>); // The membership may itself use the registers.
        _map = new(services.GetRequiredService<AcceptorMap>);
        _client = new(() =>
        {
            var client = NewClient();
            logger.LogAlarmsOf(client);
            return client;
        });
    }

    /// <summary>The newest configuration that this silo knows.</summary>
    public Configuration Configuration => Client.Configuration;

    public RegisterClient Client => _client.Value;

    public int Shards => _options.Shards;

    /// <inheritdoc cref="SiloVersions.FindRefusal"/>
    public Task<Outcome>? FindRefusal(Operation operation) =>
        operation.Token is not null && _versions.Value.FindRefusal(operation) is { } no ? Task.FromResult(no) : null;

    /// <summary>Returns the acceptor grain of a slot for a shard of the registers.</summary>
    public AcceptorGrainProxy FindAcceptor(Configuration configuration, int slot, int shard) => new(
        slot,
        configuration.Incarnations[slot],
        _grains.GetGrain<IAcceptorGrain>(new AcceptorAddress(slot, shard).ToString()),
        _options.AcceptorTimeout,
        () => _local.Find(new AcceptorAddress(slot, shard), configuration.Incarnations[slot]),
        new GrainBypass(
            () => _map.Value.MayBypass(slot) ? _stores.Find(slot, configuration.Incarnations[slot]) : null,
            () => _map.Value.Place(new AcceptorAddress(slot, shard)) is not null,
            TimeProvider.System));

    /// <summary>Applies an operation from a message.</summary>
    public async Task<OutcomeMessage> ExecuteAsync(
        RegisterKey key, OperationMessage operation, CancellationToken cancellationToken)
    {
        try
        {
            var own = operation.ToOperation();
            var outcome = FindRefusal(own) ?? Client.ExecuteOwnAsync(key, own, operation.Timeout, cancellationToken);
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

    /// <summary>Lists a page of registers.</summary>
    /// <exception cref="RegisterGrainUnavailableException">Too few slots have answered.</exception>
    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken) =>
        GrainOutcomes.ListAsync(
            Client,
            query,
            hint: _stores.AllList ? "" : " Slots in grain storage cannot list registers, so all others are needed.",
            cancellationToken);

    /// <summary>Returns the latest state that this silo has seen.</summary>
    public async Task<OutcomeMessage> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken) =>
        Answer(key, await Client.ReadPossiblyStaleAsync(key, cancellationToken));

    private OutcomeMessage Answer(RegisterKey key, Outcome outcome) =>
        OutcomeMessage.From(outcome, Client.Position(key));

    private RegisterClient NewClient() => new(
        _stores.Configuration,
        _options.Shards,
        Connect,
        key => ShardOf(key, _options.Shards),
        new ChangeCatalog(_options.ValueBytesMax, _options.Changes.AsReadOnly()),
        _stores.ClientOptions with { Hop = "grain" });

    private IReadOnlyList<IAcceptor?> Connect(Configuration configuration, int shard)
    {
        _stores.Use(configuration);
        return [.. configuration.Members.Select((_, slot) => configuration.All.Contains(slot)
            ? new RedactingAcceptor(slot, FindAcceptor(configuration, slot, shard), _logger, TimeProvider.System)
            : null)];
    }

    /// <summary>Hashes the key's bytes, since the hash codes of strings differ between processes.</summary>
    private static int ShardOf(RegisterKey key, int shards) =>
        shards == 1 ? 0 : (int)(StableHash.ComputeHash(key.ToUtf8()) % shards);
}
