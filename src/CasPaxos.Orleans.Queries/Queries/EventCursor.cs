using System.Buffers.Binary;
using CasPaxos.Logs;
using CasPaxos.Logs.Rules;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Registers.Following;

namespace CasPaxos.Orleans.Queries;

internal enum EventStep
{
    /// <summary>An earlier entry is missing or has failed.</summary>
    Skip,

    /// <summary>The log was cleared here, so all rows of the grain go.</summary>
    Clear,

    Map,
}

/// <summary>Decides which entries of a grain's log a target still needs (rule Q10). Pure.</summary>
/// <param name="Reached">The entry of the ledger for the rows so far.</param>
internal readonly record struct EventCursor(LedgerEntry Reached)
{
    /// <summary>The build of rows that are made again if their log is whole, and otherwise count as current.</summary>
    public const long Outdated = -1;

    /// <summary>The position of rows that no entry follows.</summary>
    private const long Lost = -1;

    /// <summary>True if the rows of the grain must go before the first step.</summary>
    public bool DeletesFirst { get; private init; }

    /// <summary>The rows of a trimmed log stay until a clear, because nothing could make them again.</summary>
    public static EventCursor Begin(LedgerEntry? before, LogRoot root, ETag etag, long build)
    {
        var start = new LedgerEntry(etag, build) { Place = $"{root.Id} {root.ChunkId}" };
        var continues = before?.Place?.Split(' ') is [var id, var era] && WriterRules.Continues(
            new LogRoot(Guid.Parse(id), root.Name) { ChunkId = Guid.Parse(era), Next = before.Position },
            root,
            before.Position);
        if (!continues || before!.Position == Lost)
        {
            return root.First == 0 ? new(start) { DeletesFirst = true } : new(start with { Position = Lost });
        }

        var kept = before.Build == Outdated ? build : before.Build;
        return before.Build == build || root.First > 0
            ? new(start with { Build = kept, Position = before.Position, Number = before.Number })
            : new(start) { DeletesFirst = true };
    }

    /// <summary>A new mapping reads all that is left, because a clear would let it begin there.</summary>
    public long FindStart(LogRoot root, long build) =>
        Math.Max(root.First, Reached.Build == build ? Reached.Position : 0);

    /// <summary>Returns what an entry means, and the cursor after that is done.</summary>
    public (EventStep Step, EventCursor Next) Take(LogEntry entry, long build)
    {
        var next = Reached with { Position = entry.Index + 1, Number = Reached.Number + 1 };
        if (EventRecords.IsOrigin(entry.Data))
        {
            var version = BinaryPrimitives.ReadInt32LittleEndian(entry.Data.Span[1..]);
            return (EventStep.Clear, new(next with { Build = build, Number = version }));
        }

        return entry.Index == Reached.Position ? (EventStep.Map, new(next)) : (EventStep.Skip, this);
    }

    /// <summary>Says what the rows lack after the last step; null if they are right.</summary>
    public string? FindGap(LogRoot root, long build) =>
        Reached.Position != root.Next ? "Events were trimmed before they were mapped, or before an undo or a restore."
        : Reached.Build != build ? "Events are trimmed, so their rows are still those of an earlier version."
        : null;
}
