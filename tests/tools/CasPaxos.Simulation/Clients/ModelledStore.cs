using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Simulation.Clients;

/// <summary>What the work of a store costs, in seconds.</summary>
/// <param name="Trip">The round trip to it.</param>
/// <param name="Commit">The flush of a batch that writes.</param>
/// <param name="Write">Each value that is written.</param>
/// <param name="Request">Each request.</param>
/// <param name="ColdRead">The first use of a row; 0 if all rows are cached.</param>
internal sealed record StoreCosts(double Trip, double Commit, double Write, double Request = 0, double ColdRead = 0)
{
    /// <summary>
    /// By what share the time of a batch varies. If a replica falls behind by chance, sealed reads need a second round.
    /// That would decide a comparison of two orders, so loads have nearly equal disks.
    /// </summary>
    public double Jitter { get; init; } = 0.01;
}

/// <summary>The shipped rules of an acceptor on one modelled disk. Batches take turns at the disk.</summary>
internal sealed class ModelledStore(ClientWorld world, int slot, StoreCosts costs)
{
    private readonly MemoryAcceptor _rows = new();
    private readonly HashSet<RegisterKey> _cached = [];
    private double _freeAt;
    private double _downUntil;
    private int _starts;

    public string Name { get; } = $"replica {slot}";

    public StoreCosts Costs => costs;

    /// <summary>By how many seconds its answers are late.</summary>
    public double AnswerDelay { get; set; }

    /// <summary>True until a client has noticed that its connection leads nowhere.</summary>
    public bool IsConnectionLost { get; set; }

    /// <summary>The share of batches that the network loses, repeats, or delivers after their failure.</summary>
    public double FaultRate { get; set; }

    public bool IsDown => world.Now < _downUntil;

    /// <summary>The disk does nothing for a while, as in a checkpoint.</summary>
    public void Stall(double seconds) => _freeAt = Math.Max(_freeAt, world.Now) + seconds;

    /// <summary>Batches that are not durable yet are lost, and the cache is empty afterwards.</summary>
    public void Crash(double seconds)
    {
        (_downUntil, _freeAt, _starts) = (Math.Max(_downUntil, world.Now + seconds), 0, _starts + 1);
        _cached.Clear();
    }

    /// <summary>Decides a batch. The callback gets null if the store is down, or crashes first.</summary>
    public void Decide(IReadOnlyList<AcceptorCall> batch, Action<IReadOnlyList<AcceptorReply>?> ended)
    {
        if (IsDown)
        {
            ended(null);
            return;
        }

        var (start, writes) = (_starts, batch.Count(static call => call.Request is AcceptorRequest.Accept));
        var reads = costs.ColdRead > 0 ? batch.Count(call => _cached.Add(call.Key)) : 0;
        var seconds = (batch.Count * costs.Request) + (reads * costs.ColdRead)
            + (writes > 0 ? costs.Commit + (writes * costs.Write) : 0);
        Stall(seconds * (1 + (costs.Jitter * ((2 * world.Random.NextDouble()) - 1))));
        world.After(_freeAt - world.Now, () => ended(start == _starts ? _rows.AskAsync(batch, default).Result : null));
    }
}
