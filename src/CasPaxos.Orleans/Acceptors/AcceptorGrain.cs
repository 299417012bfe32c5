using CasPaxos.Acceptors;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Placement;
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
[AcceptorPlacement, Immovable, GrainDirectory(ComputedDirectory.Name), CollectionAgeLimit(AlwaysActive = true)]
internal abstract class AcceptorGrain(
    RegisterHost stores, LocalAcceptors local, AcceptorMap map, ILocalSiloDetails silo)
    : Grain, IAcceptorGrain
{
    /// <summary>The shortest record that a summary replaces. A small register has 1 KiB of operation ids.</summary>
    private const int SummarizedBytesMin = 2048;

    private static readonly TimeSpan HomeCheck = TimeSpan.FromSeconds(2);

    private AcceptorAddress _address;
    private bool _isLeaving;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _address = AcceptorAddress.Parse(this.GetPrimaryKeyString());
        if (_address.Slot >= SlotSet.NumbersMax)
        {
            throw new ArgumentException($"There is no replica {_address.Slot}.");
        }

        // If the slot's own silo has returned, this activation ends, and the next call activates the acceptor there.
        // It also ends if the slot has left the cluster, or if no silo may host it.
        this.RegisterGrainTimer(
            static self => self.GoHome(),
            this,
            new GrainTimerCreationOptions(HomeCheck, HomeCheck) { Interleave = true });
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        local.Close(_address);
        return Task.CompletedTask;
    }

    public async Task<Answer<AcceptorReplyMessage[]>> AskAsync(Guid nonce, AcceptorBatch batch)
    {
        if (Find(batch.Incarnation) is not { } served)
        {
            return new(nonce, Array.ConvertAll(batch.Calls, _ => AcceptorReplyMessage.From(NotMember(batch))));
        }

        var calls = Array.ConvertAll(batch.Calls, call => call.ToCall(batch.Epoch));
        var replies = await served.AskAsync(calls);
        var messages = new AcceptorReplyMessage[replies.Length];
        for (var i = 0; i < messages.Length; i++)
        {
            messages[i] = AcceptorReplyMessage.From(
                Summaries.Shorten(calls[i].Key, calls[i].Request, replies[i], SummarizedBytesMin));
        }

        return new(nonce, messages, served.IsCold, served.ScanDebt, served.IsLocked);
    }

    public async Task<Answer<ScanPageMessage>> ScanAsync(Guid nonce, ScanRequestMessage request)
    {
        if (Find(request.Incarnation) is not { } served)
        {
            return new(nonce, new ScanPageMessage([], Complete: false, Unknown));
        }

        try
        {
            var page = await served.Store.Acceptor.ScanAsync(request.ToRequest(), CancellationToken.None);
            return new(nonce, ScanPageMessage.From(page), served.IsCold, served.ScanDebt);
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
            return new(nonce, ConfiguredMessage.From(stores.View.Configuration));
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
        return new(nonce, AcceptorDescription.Of(status, silo.SiloAddress));
    }

    public async Task<Answer<NoticesMessage?>> PollAsync(Guid nonce, NoticeRequest request)
    {
        var (incarnation, series, number, buckets, prefixes, waits) = request;
        var notices = _isLeaving ? null : Find(incarnation)?.Notices;
        return new(nonce, notices is null ? null
            : NoticesMessage.From(await notices.PollAsync(new(series, number), new(buckets, prefixes), waits)));
    }

    private string Unknown => $"The configuration of this silo has no such store in replica {_address.Slot}.";

    private ServedStore? Find(Guid incarnation) => local.Open(_address, incarnation);

    /// <summary>
    /// The reply for a store that this silo does not know: either the caller has a newer configuration and introduces
    /// it, or an older one.
    /// </summary>
    private AcceptorReply NotMember(AcceptorBatch batch)
    {
        var epoch = stores.View.Configuration.Epoch;
        return batch.Epoch > epoch ? new AcceptorReply.Behind(epoch)
            : batch.Epoch < epoch ? new AcceptorReply.Fenced(epoch)
            : new AcceptorReply.Denied(Unknown);
    }

    private Task GoHome()
    {
        if (!stores.View.Configuration.All.Contains(_address.Slot) || !silo.SiloAddress.Equals(map.Place(_address)))
        {
            // The deactivation waits for all calls, and meanwhile the slot does not answer.
            _isLeaving = true;
            local.EndPolls(_address);
            DeactivateOnIdle();
        }

        return Task.CompletedTask;
    }
}

/// <summary>The address of an acceptor grain: its slot, and its stripe of the keys.</summary>
internal readonly record struct AcceptorAddress(int Slot, int Stripe)
{
    public static AcceptorAddress Parse(string key) =>
        key.Split('/') is [var slot, var stripe]
            && int.TryParse(slot, out var parsedSlot) && parsedSlot >= 0
            && int.TryParse(stripe, out var parsedStripe) && parsedStripe >= 0
            ? new AcceptorAddress(parsedSlot, parsedStripe)
            : throw new ArgumentException($"'{key}' names no acceptor; their keys are slot/stripe.");

    public override string ToString() => $"{Slot}/{Stripe}";
}
