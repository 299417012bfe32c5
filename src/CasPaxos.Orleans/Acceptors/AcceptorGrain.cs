using CasPaxos.Acceptors;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Slots;
using CasPaxos.Orleans.Wire;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace CasPaxos.Orleans.Acceptors;

/// <summary>
/// Gives an acceptor an address. Batches that arrive from several silos while a statement runs are combined into the
/// next statement. The grain decides nothing, and no answer is based on its memory: the slot's database decides and
/// writes in one statement. A second activation of the same acceptor is therefore harmless (rule 2).
/// </summary>
[GrainType("caspaxos.acceptor")]
[AcceptorPlacement, Immovable, GrainDirectory(ComputedDirectory.Name), CollectionAgeLimit(AlwaysActive = true)]
internal sealed class AcceptorGrain(
    SiloSlots stores, AcceptorMap map, ILocalSiloDetails silo)
    : Grain, IAcceptorGrain
{
    private static readonly TimeSpan HomeCheck = TimeSpan.FromSeconds(2);

    private AcceptorAddress _address;
    private Served? _served; // Null until a configuration that has the slot is known here.

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _address = AcceptorAddress.Parse(this.GetPrimaryKeyString());
        if (_address.Slot > Configuration.SlotsMax)
        {
            throw new ArgumentException($"There is no slot {_address.Slot}.");
        }

        // If the slot's own silo has returned, this activation ends, and the next call activates the acceptor there.
        // It also ends if the slot has left the cluster.
        this.RegisterGrainTimer(
            static self => self.GoHome(),
            this,
            new GrainTimerCreationOptions(HomeCheck, HomeCheck) { Interleave = true });
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        _served?.Queue.Close();
        return Task.CompletedTask;
    }

    public async Task<Answer<AcceptorReplyMessage[]>> AskAsync(Guid nonce, AcceptorBatch batch) => new(
        nonce,
        Find(batch.Incarnation) is { } served
            ? await Batch.AskAsync(served.Queue, batch)
            : Array.ConvertAll(batch.Calls, _ => AcceptorReplyMessage.From(NotMember(batch))));

    public async Task<Answer<ScanPageMessage>> ScanAsync(Guid nonce, ScanRequestMessage request)
    {
        if (Find(request.Incarnation) is not { } served)
        {
            return new(nonce, new ScanPageMessage([], Complete: false, Unknown));
        }

        try
        {
            var page = await served.Store.Acceptor.ScanAsync(request.ToRequest(), CancellationToken.None);
            return new(nonce, ScanPageMessage.From(page));
        }
        catch (AcceptorUnavailableException failure)
        {
            return new(nonce, new ScanPageMessage([], Complete: false, failure.Message));
        }
    }

    public async Task<Answer<ConfiguredMessage>> ConfigureAsync(Guid nonce, Guid incarnation, byte[] configuration)
    {
        // This silo may not know the member yet, and may have to connect to it first.
        var given = ConfigurationCodec.Decode(configuration).Configuration;
        stores.Use(given);
        if (Find(incarnation) is not { } served)
        {
            if (_served?.Store.Incarnation == incarnation)
            {
                // The store has left. If it knows the members, processes with its address still find the cluster.
                var left = _served.Store.Acceptor;
                Task.Run(() => left.ConfigureAsync(stores.Configuration, CancellationToken.None)).Ignore();
            }

            return new(nonce, ConfiguredMessage.From(stores.Configuration));
        }

        try
        {
            var before = await served.Store.Acceptor.ConfigureAsync(given, CancellationToken.None);
            if (before is not null)
            {
                stores.Use(before);
            }

            return new(nonce, ConfiguredMessage.From(before));
        }
        catch (AcceptorUnavailableException failure)
        {
            return new(nonce, new ConfiguredMessage(Json: null, failure.Message));
        }
    }

    public async Task<Answer<AcceptorDescription>> DescribeAsync(Guid nonce, Guid incarnation)
    {
        var status = Find(incarnation) is { } served
            ? await served.Store.StatusAsync(CancellationToken.None)
            : new SlotStatus(Unknown);
        return new(nonce, new AcceptorDescription(
            silo.SiloAddress.ToString(),
            status.Problem,
            status.Epoch,
            status.Floor?.ToString(),
            status.VersionFloor,
            status.RowsEstimate,
            status.Store is { } store
                ? new StoreStatusInfo(
                    store.FileBytes, store.LogBytes, store.FreeBytes, store.LastSync, store.Opening, store.Mark)
                : null));
    }

    private string Unknown => $"The configuration of this silo has no such store in slot {_address.Slot}.";

    /// <summary>Returns the store with an incarnation; null if it is no member, as far as this silo knows.</summary>
    private Served? Find(Guid incarnation)
    {
        if (stores.Find(_address.Slot, incarnation) is not { } store)
        {
            return null;
        }

        // A store that has moved is opened again at its new address.
        if (!ReferenceEquals(store, _served?.Store))
        {
            _served?.Queue.Close();
            _served = new Served(
                store, new AcceptorQueue(_address.Slot, store.Acceptor, stores.ClientOptions, TimeProvider.System));
        }

        return _served;
    }

    /// <summary>
    /// The reply for a store that this silo does not know: either the caller has a newer configuration and introduces
    /// it, or an older one.
    /// </summary>
    private AcceptorReply NotMember(AcceptorBatch batch)
    {
        var epoch = stores.Configuration.Epoch;
        return batch.Epoch > epoch ? new AcceptorReply.Behind(epoch)
            : batch.Epoch < epoch ? new AcceptorReply.Fenced(epoch)
            : new AcceptorReply.Denied(Unknown);
    }

    private Task GoHome()
    {
        if (!stores.All.Contains(_address.Slot)
            || (map.Place(_address) is { } home && !home.Equals(silo.SiloAddress)))
        {
            DeactivateOnIdle();
        }

        return Task.CompletedTask;
    }

    /// <summary>The store of the slot, and the queue of its requests.</summary>
    private sealed record Served(OpenedSlot Store, AcceptorQueue Queue);

    /// <summary>The calls of one message. It is complete when each call has its reply.</summary>
    private sealed class Batch(int calls) : IReplyTarget
    {
        private readonly AcceptorReplyMessage[] _replies = new AcceptorReplyMessage[calls];
        private readonly TaskCompletionSource<AcceptorReplyMessage[]> _done =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        private int _missing = calls;

        public static Task<AcceptorReplyMessage[]> AskAsync(AcceptorQueue queue, AcceptorBatch message)
        {
            var calls = Array.ConvertAll(message.Calls, call => call.ToCall(message.Epoch));
            var batch = new Batch(calls.Length);
            var now = TimeProvider.System.GetUtcNow();
            for (var i = 0; i < calls.Length; i++)
            {
                // Implausible calls stay out of the queue, where they would share a statement with the calls of others.
                if (Acceptor.FindImplausible(calls[i].Request, now) is { } problem)
                {
                    batch.Receive(slot: 0, attempt: i, new AcceptorReply.Denied(problem));
                    continue;
                }

                queue.Enqueue(calls[i].Key, calls[i].Request, attempt: i, batch);
            }

            return calls.Length == 0 ? Task.FromResult(batch._replies) : batch._done.Task;
        }

        public void Receive(int slot, long attempt, AcceptorReply reply)
        {
            _replies[attempt] = AcceptorReplyMessage.From(reply);
            if (Interlocked.Decrement(ref _missing) == 0)
            {
                _done.SetResult(_replies);
            }
        }
    }
}

/// <summary>The address of an acceptor grain: its slot, and its shard of the keys.</summary>
internal readonly record struct AcceptorAddress(int Slot, int Shard)
{
    public static AcceptorAddress Parse(string key) =>
        key.Split('/') is [var slot, var shard]
            && int.TryParse(slot, out var parsedSlot) && parsedSlot >= 0
            && int.TryParse(shard, out var parsedShard) && parsedShard >= 0
            ? new AcceptorAddress(parsedSlot, parsedShard)
            : throw new ArgumentException($"'{key}' names no acceptor; their keys are slot/shard.");

    public override string ToString() => $"{Slot}/{Shard}";
}
