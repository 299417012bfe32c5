using CasPaxos.Acceptors;
using CasPaxos.Proposers;

namespace CasPaxos.Simulation;

/// <summary>The sender of a request, which gets the reply.</summary>
internal interface IReplyTarget
{
    /// <summary>The node of the sender. Partitions separate nodes from slots.</summary>
    int Node { get; }

    int Register { get; }

    void Receive(int slot, long attempt, AcceptorReply reply);
}

/// <summary>A request on its way to one slot.</summary>
internal sealed class Envelope(IReplyTarget sender, Effect.Send send)
{
    public IReplyTarget Sender => sender;

    public Effect.Send Send => send;

    public AcceptorRequest Request => send.Request;

    public int Register => sender.Register;

    /// <summary>True if the request may be delivered more than once.</summary>
    public bool IsCopied { get; set; }

    /// <summary>A configuration that the store adopts before it decides on the request; null for none.</summary>
    public Configuration? Introduced { get; init; }

    /// <summary>The life of the activation that took the request. It changes with each crash.</summary>
    public int HostLife { get; set; }

    public (string Node, string Store) LanesTo(Database store) => ($"node {sender.Node}", $"store {store.Index}");
}

/// <summary>
/// Carries requests and replies. It drops, delays, duplicates and reorders them, and can be cut in one direction or
/// both. It also does what every host does with configurations: a store that fences a node tells it the newer one, and
/// a node gives its own to a store that is behind.
/// </summary>
internal sealed class Network(World world)
{
    public void Send(IReplyTarget sender, Effect.Send send) => Send(new Envelope(sender, send));

    /// <summary>Sends a request together with a configuration, which the store adopts first.</summary>
    public void Introduce(IReplyTarget sender, Effect.Send send, Configuration configuration) =>
        Send(new Envelope(sender, send) { Introduced = configuration, IsCopied = true });

    private void Send(Envelope envelope)
    {
        var (random, faults, events) = (world.Random, world.Scenario.Faults, world.Events);
        var (sender, slot, attempt) = (envelope.Sender, envelope.Send.Slot, envelope.Send.Attempt);
        if (!world.Settling && random.Chance(faults.NotSent))
        {
            world.Statistics.Add(Count.RequestsNotSent);
            var refused = new AcceptorReply.Failed(MayHaveTakenEffect: envelope.IsCopied, "No connection.");
            events.After(Latency(), () => sender.Receive(slot, attempt, refused));
            return;
        }

        if (!world.Settling && random.Chance(faults.PortTimeout))
        {
            world.Statistics.Add(Count.PortTimeouts);
            var silent = new AcceptorReply.Failed(MayHaveTakenEffect: true, "No answer in time.");
            events.After(random.NextDelay(5, 40) * Scenario.Millisecond, () => sender.Receive(slot, attempt, silent));
        }

        var drop = faults.RequestDrop + (envelope.Request is AcceptorRequest.Accept ? faults.AcceptDrop : 0);
        if (!world.Settling && random.Chance(drop))
        {
            world.Statistics.Add(Count.RequestsDropped);
            TraceLoss(envelope);
            return;
        }

        events.After(Latency(), () => Deliver(envelope));
        if (!world.Settling && random.Chance(faults.Duplicate))
        {
            world.Statistics.Add(Count.MessagesDuplicated);
            envelope.IsCopied = true;
            var behind = random.NextDelay(0, world.Scenario.CopyDelayMax);
            events.After(Latency() + behind, () => Deliver(Copy(envelope)));
        }
    }

    public void Reply(Envelope request, Database store, AcceptorReply reply)
    {
        var (random, faults) = (world.Random, world.Scenario.Faults);
        if (reply is AcceptorReply.Fenced)
        {
            world.Statistics.Add(Count.RequestsFenced);
        }

        if (store.Index != request.Sender.Node % world.Scenario.Slots)
        {
            reply = Summaries.Shorten(world.Keys[request.Register], request.Request, reply, bytesMin: 0);
            world.Statistics.Add(Count.ValuesSummarized, reply is AcceptorReply.Summary ? 1 : 0);
        }

        if (!world.Settling && random.Chance(faults.ReplyDrop))
        {
            world.Statistics.Add(Count.RepliesDropped);
            TraceLoss(request, reply);
            return;
        }

        var told = reply is AcceptorReply.Fenced ? store.Configuration : null;
        world.Events.After(Latency(), () => DeliverReply(request, store, reply, told));
        if (!world.Settling && random.Chance(faults.Duplicate))
        {
            world.Statistics.Add(Count.MessagesDuplicated);
            world.Events.After(Latency(), () => DeliverReply(request, store, reply, told));
        }
    }

    private static Envelope Copy(Envelope envelope) =>
        new(envelope.Sender, envelope.Send) { IsCopied = true, Introduced = envelope.Introduced };

    private void Deliver(Envelope request)
    {
        var store = world.FindStore(request.Send.Configuration.Incarnations[request.Send.Slot]);
        if (store is not { IsUp: true } || store.IsCut(request.Sender.Node, isReply: false))
        {
            TraceLoss(request);
            return;
        }

        var host = store.HasDuplicate ? world.Random.Between(0, 1) : 0;
        store.Hosts[host].Receive(request);
    }

    private void DeliverReply(Envelope request, Database store, AcceptorReply reply, Configuration? told)
    {
        var (sender, slot, attempt) = (request.Sender, request.Send.Slot, request.Send.Attempt);
        if (store.IsCut(sender.Node, isReply: true))
        {
            TraceLoss(request, reply);
            return;
        }

        if (world.Trace.IsOn)
        {
            var text = $"from {store.Index}, attempt {attempt}: {Describe.Reply(reply)}";
            var lanes = request.LanesTo(store);
            world.Trace.Add(request.Register, $"  to {sender}: {text}", "reply", (lanes.Store, lanes.Node));
        }

        if (told is not null)
        {
            world.Nodes[sender.Node].Hear(told);
        }

        if (reply is AcceptorReply.Behind && request.Introduced is null)
        {
            Introduce(sender, request.Send, request.Send.Configuration);
        }
        else
        {
            sender.Receive(slot, attempt, reply);
        }
    }

    private void TraceLoss(Envelope request, AcceptorReply? reply = null)
    {
        if (world.Trace.IsOn && world.FindStore(request.Send.Configuration.Incarnations[request.Send.Slot]) is { } at)
        {
            var (node, store) = request.LanesTo(at);
            var (text, lanes) = reply is null
                ? (Describe.Request(request.Request), (node, store))
                : (Describe.Reply(reply), (store, node));
            world.Trace.Add(request.Register, $"  lost between {node} and {store}: {text}", "fault", lanes);
        }
    }

    private long Latency()
    {
        var latency = world.Random.NextDelay(1, world.Scenario.LatencyMax);
        if (!world.Settling && world.Random.Chance(world.Scenario.Faults.Delay))
        {
            world.Statistics.Add(Count.MessagesDelayed);

            // Some messages arrive so late that the register may have been erased and created again.
            latency += world.Random.NextDelay(1, (world.Random.Chance(0.2) ? 2000 : 60) * Scenario.Millisecond);
        }

        return latency;
    }
}
