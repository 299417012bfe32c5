using CasPaxos.Partitions;
using CasPaxos.Records;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Reads the membership table for a client, whose login need not be able to write. It returns the value with the
/// greatest ballot in a quorum, and does not write it back. So it may return a value that is never chosen, and an older
/// one afterwards. That is harmless for a list of gateways, because clients try them. Safe for concurrent use.
/// </summary>
#pragma warning disable CA2213 // The semaphore has no handle, and late callers still use it.
internal sealed class MembershipReader(DirectRegisterOptions options, RegisterKey key, IServiceProvider services)
    : IDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan StragglersMax = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _turn = new(1);
#pragma warning restore CA2213

    // Those in the options come first. Members that were found by their addresses follow.
    private readonly List<ReadOnlyReplica> _replicas = [];
    private IReadOnlyList<ISlotStore> _given = [];
    private Guid? _clusterId = options.ClusterId;
    private bool _isDisposed;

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

    public void Dispose()
    {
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
            _replicas.Add(new(store, key));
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
}
