using CasPaxos.Acceptors;

namespace CasPaxos.Simulation;

/// <summary>The notes in the folder of one store, and what the ways to copy its files leave of them.</summary>
internal sealed class SimulatedFolder
{
    private int _files;

    /// <summary>The note that the store has last written.</summary>
    public OriginNote Note { get; private set; }

    public IReadOnlyList<OriginNote> Notes { get; private set; } = [];

    /// <summary>Notes a durable mark of a store that serves.</summary>
    public void Advance(OpeningMark mark) => Notes = [Note = new OriginNote($"{_files}", $"{_files}", mark)];

    /// <summary>Restores a copy: in a new folder or over the existing files, and with or without its note.</summary>
    public void Restore(OriginNote copied, SimulationRandom random)
    {
        IEnumerable<OriginNote> left = random.Chance(0.5) ? Notes : [];
        Notes = random.Chance(0.5) ? [.. left, copied with { FoundIn = $"{++_files}" }] : [.. left];
    }
}
