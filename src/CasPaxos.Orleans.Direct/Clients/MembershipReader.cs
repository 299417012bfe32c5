using CasPaxos.Orleans.Health;
using CasPaxos.Partitions;
using CasPaxos.Records;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Reads the membership table for a client, whose login need not be able to write. It returns the value with the
/// greatest ballot in a quorum, and does not write it back. So it may return a value that is never chosen, and an older
/// one afterwards. That is harmless for a list of gateways, because clients try them (rule 13). Safe for
/// concurrent use.
/// </summary>
/// <remarks>Tests pass replicas that are <c>opened</c> already, in place of those in the options.</remarks>
#pragma warning disable CA2213 // The semaphore has no handle, and late callers still use it.
internal sealed class MembershipReader(
    DirectRegisterOptions options, RegisterKey key, IServiceProvider services, params ReadOnlyReplica[] opened)
    : IHealthSource, IDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan StragglersMax = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _turn = new(1);
#pragma warning restore CA2213

    // Those in the options come first. Members that were found by their addresses follow.
    private readonly List<ReadOnlyReplica> _replicas = [.. opened];
    private IReadOnlyList<ISlotStore> _given = opened;
    private Guid? _clusterId = options.ClusterId;
    private volatile Members? _members;
    private HealthSources? _health;
    private bool _isDisposed;

    public string Name => "gateways";

    public RegisterKey Key => key;

    /// <summary>Reads the table. Retries as long as waiting may help.</summary>
    /// <exception cref="RegisterGrainUnavailableException">No quorum has answered in that time.</exception>
    public async Task<Snapshot> ReadAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        var began = RunningTime.OfProcess.GetTimestamp();
        while (true)
        {
            await _turn.WaitAsync(cancellationToken);
            try
            {
                return await ReadOnceAsync(cancellationToken);
            }
            catch (ClusterException failure)
            {
                if (!failure.MayPass || RunningTime.OfProcess.GetElapsedTime(began) + RetryAfter >= patience)
                {
                    throw new RegisterGrainUnavailableException(
                        $"The registers' databases cannot be used: {failure.Message}");
                }
            }
            finally
            {
                _turn.Release();
            }

            await Task.Delay(RetryAfter, cancellationToken);
        }
    }

    public async Task<RegisterHealth> AskAsync(CancellationToken cancellationToken)
    {
        if (_members is not var (configuration, replicas))
        {
            return new(HasQuorum: false, [], "The databases have not answered yet.");
        }

        var status = await SlotLooks.AskAsync(configuration, slot => SlotLooks.WithinAsync(
            slot, stop => StatusAsync(slot, stop), HealthLooks.SlotPatience, cancellationToken));
        return ServiceHealth.Of(status, configuration);

        async Task<SlotStatusInfo> StatusAsync(int slot, CancellationToken stop) => SlotStatusInfo.Of(
            slot,
            replicas[slot] is { } replica
                ? await replica.StatusAsync(configuration, slot, stop)
                : new SlotStatus("It cannot be reached from this process."));
    }

    public void Dispose()
    {
        _health?.Remove(this);
        lock (_replicas)
        {
            _isDisposed = true;
            _replicas.ForEach(static replica => replica.Dispose());
        }
    }

    private async Task<Snapshot> ReadOnceAsync(CancellationToken cancellationToken)
    {
        if (_given.Count == 0)
        {
            _given = options.FindStores(services);
            _given.ToList().ForEach(store => Add(store));
            _health = services.GetService<HealthSources>();
            _health?.Add(this);
        }

        // It is not disposed, because the replicas keep their connections for the next read.
        var stores = new FoundStores([.. _replicas], Find) { StragglersMax = StragglersMax };
        Configuration configuration;
        Dictionary<int, SlotFacts> members;
        do
        {
            await stores.ProbeAsync(cancellationToken);
            configuration = ClusterDecisions.FindNewest(stores.Facts, _clusterId, stores.Listed);
            members = stores.FindMembers(configuration);
        }
        while (stores.HasNew); // A store that was found by its address may know a newer configuration.

        ClusterDecisions.CheckQuorum(configuration, members);
        _clusterId = configuration.ClusterId;
        _members = new(configuration, members.Keys.ToDictionary(
            static slot => slot,
            slot => (ReadOnlyReplica?)stores.Find(configuration, configuration.Members[slot], slot)));
        ForgetFormerMembers(configuration);
        var owners = configuration.For(key).All;
        var newest = _replicas.Select(static replica => replica.Last).OfType<ReplicaRow>()
            .Where(last => configuration.FindSlot(last.Incarnation) is { } slot && owners.Contains(slot))
            .MaxBy(static last => last.Row.Accepted);
        return newest is { Row.Accepted.IsZero: false } ? Decode(newest.Row.Value) : Snapshot.Absent;
    }

    private Snapshot Decode(ReadOnlyMemory<byte> value)
    {
        try
        {
            return RecordCodec.Decode(value).View;
        }
        catch (RecordFormatException unreadable)
        {
            throw new InvalidDataException($"Register '{key}' cannot be read: {unreadable.Message}", unreadable);
        }
    }

    /// <summary>A replica at this address is read already, if there is one.</summary>
    private ReadOnlyReplica? Find(IReadOnlyList<ISlotStore> known, string address, int slot) =>
        known.All(replica => replica.Address != address) && DatabaseStores.Find(_given, address, slot) is { } store
            ? Add(store)
            : null;

    private ReadOnlyReplica Add(ISlotStore store)
    {
        lock (_replicas)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _replicas.Add(new(store.Address, DatabaseStores.OpenForClient(store), key));
            return _replicas[^1];
        }
    }

    private void ForgetFormerMembers(Configuration configuration)
    {
        lock (_replicas)
        {
            foreach (var former in _replicas.Skip(_given.Count)
                .Where(replica => configuration.Members.All(member => member.Address != replica.Address)).ToList())
            {
                _replicas.Remove(former);
                former.Dispose();
            }
        }
    }

    /// <param name="Configuration">The newest one that a quorum has shown.</param>
    /// <param name="Replicas">Its members by slot; null for one that cannot be reached from here.</param>
    private sealed record Members(Configuration Configuration, Dictionary<int, ReadOnlyReplica?> Replicas);
}
