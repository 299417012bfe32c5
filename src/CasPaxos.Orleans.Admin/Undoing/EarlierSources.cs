using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Knows which data may have been in another storage at the time of a backup. A missing line then does not mean that
/// there was no data (rule 50). Pure.
/// </summary>
/// <param name="moves">The moves as they are now.</param>
/// <param name="doneThen">The keys of the moves that were done at the time of the backup.</param>
internal sealed class EarlierSources(IReadOnlyList<MoveRecord> moves, IReadOnlySet<string> doneThen)
{
    /// <summary>Says where the value of a register may have been; null if nowhere else.</summary>
    public string? Find(string key, GrainOwner? owner, ReadOnlyMemory<byte> value)
    {
        var open = moves.Select(static move => move.Subject).Where(move => !doneThen.Contains(move.Key.Text));

        // Orleans' own providers keep events in a grain storage, from which they go straight into a log.
        var isEvents = owner is { Kind: EventLogKind };
        if (open.Any(move => key.StartsWith(move.DataPrefix, StringComparison.Ordinal)
            || (isEvents && move.Storage is not null && move.Service == owner!.Service)))
        {
            return "(maybe still in the source of a move)";
        }

        return isEvents && WasTakenOver(value) ? "(maybe still in a record of Orleans' own provider)" : null;
    }

    private static bool WasTakenOver(ReadOnlyMemory<byte> value)
    {
        try
        {
            return RootImport.IsLog(value) && LogRootFormat.Decode(value).Metadata.ContainsKey(GrainLogNames.TakenOver);
        }
        catch (FormatException)
        {
            return true; // It cannot show the opposite.
        }
    }
}
