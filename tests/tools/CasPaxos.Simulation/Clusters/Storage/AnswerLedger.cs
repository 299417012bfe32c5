using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A batch that a replica has answered, with its disk before and after.</summary>
internal sealed record AnsweredBatch(
    ModelServer Server, string Process, bool Writes, StoreDisk Before, StoreDisk After);

/// <summary>
/// Judges each replica by itself: when it answers, it must have every write that it has answered before.
/// </summary>
internal sealed class AnswerLedger(ClientWorld world)
{
    private readonly Dictionary<ModelServer, List<AnsweredBatch>> _answered = [];

    public event Action<AnsweredBatch>? Answered;

    /// <summary>True while the design lets a loss go unnoticed.</summary>
    public Func<bool> IsExcused { get; set; } = static () => false;

    /// <summary>True after a loss that the design lets go unnoticed. The history then proves nothing.</summary>
    public bool HasExcused { get; private set; }

    /// <summary>Returns how many batches a server has answered. One that begins now must see them.</summary>
    public int DueAt(ModelServer server) => _answered.GetValueOrDefault(server)?.Count ?? 0;

    public void Note(AnsweredBatch batch, int due)
    {
        _answered.TryAdd(batch.Server, []);
        var earlier = _answered[batch.Server];

        // Nothing is lost without a crash.
        foreach (var lost in earlier.Take(batch.Before.IsOld ? due : 0).Where(one => Lacks(batch.Before, one)))
        {
            HasExcused = true; // A read may show a write that was never answered, and has no mark.
            if (lost.Writes && !IsExcused())
            {
                world.Violate($"{batch.Server.Name} on {batch.Server.Machine} answers without a write");
            }
        }

        earlier.Add(batch);
        Answered?.Invoke(batch);
    }

    private static bool Lacks(StoreDisk disk, AnsweredBatch earlier) => earlier.After.Rows.Any(row =>
        disk.Rows.GetValueOrDefault(row.Key) is not { } own
        || own.Accepted < row.Value.Accepted || own.Promised < row.Value.Promised);
}
