using CasPaxos.Acceptors;

namespace CasPaxos.Simulation;

/// <summary>
/// One activation of an acceptor. It collects requests while its previous batch is written, and answers a batch when
/// the database has committed it. It decides nothing and remembers nothing (rules 2 and 3).
/// </summary>
internal sealed class AcceptorHost(World world, Database database, int index)
{
    private const int WaitingMax = 64;

    private List<Envelope> _collected = [];
    private bool _busy;
    private int _life;

    public void Receive(Envelope request)
    {
        if (world.Trace.IsOn)
        {
            var text = $"{Describe.Request(request.Request)} from {request.Sender}";
            world.Trace.Add(request.Register, $"  at {this}: {text}", "request", request.LanesTo(database));
        }

        if (database.Index == world.Scenario.LyingSlot)
        {
            world.Network.Reply(request, database, new AcceptorReply.Fenced(long.MaxValue));
            return;
        }

        if (_collected.Count >= WaitingMax)
        {
            // The host may have taken another copy of the request. Only a request without copies surely had no effect.
            world.Network.Reply(request, database, new AcceptorReply.Failed(request.IsCopied, "The queue is full."));
            return;
        }

        _collected.Add(request);
        SubmitNext();
    }

    public void Committed(Batch batch, bool failed)
    {
        if (batch.Requests[0].HostLife != _life)
        {
            return; // The activation that sent the batch has crashed.
        }

        for (var i = 0; i < batch.Requests.Count; i++)
        {
            var reply = failed
                ? new AcceptorReply.Failed(MayHaveTakenEffect: true, "The write failed.")
                : batch.Replies[i];
            world.Network.Reply(batch.Requests[i], database, reply);
        }

        _busy = false;
        SubmitNext();
    }

    public void Crash()
    {
        _life++;
        _busy = false;
        _collected = [];
    }

    public override string ToString() => $"acceptor {database.Index}{(index == 0 ? "" : " (duplicate)")}";

    private void SubmitNext()
    {
        if (_busy || _collected.Count == 0)
        {
            return;
        }

        var batch = new Batch(this, _collected);
        foreach (var request in batch.Requests)
        {
            request.HostLife = _life;
        }

        _collected = [];
        _busy = true;
        database.Submit(batch);
    }
}
